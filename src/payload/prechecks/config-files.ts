/** Finds a YAML file that would stop the service or its kubelet. */
import { flagValues } from '../find/service-config.ts'
import { certainSyntaxError, readYamlEntries, type YamlProblem } from '../machine/yaml-file.ts'
import { KUBELET_HEADER, kubeletDropInFolder, kubeletDropIns } from './kubelet-drop-ins.ts'
import { textOfFile } from './next-start.ts'
import { registriesProblem } from './registries-file.ts'
import { askAboutSyntax } from './service-settings.ts'
import { placeOfSetting, type StartCheck } from './start-check.ts'

const FIRST_MINOR_WITH_DROP_INS = 32

export async function configFileProblem(check: StartCheck): Promise<string | undefined> {
  const { host, service, untried, configFiles, registriesFile } = check
  // `config.yaml` comes last, because the answer about it includes its drop-ins.
  for (const path of configFiles.filter((file) => untried.includes(file)).toReversed()) {
    const problem = await syntaxProblem(check, path)
    if (problem !== undefined) return describe(path, problem)
  }
  if (service.configuration.kubelet.disabled) return undefined
  if (untried.includes(registriesFile)) {
    const problem =
      (await syntaxProblem(check, registriesFile)) ??
      registriesProblem(host.machine, registriesFile)
    if (problem !== undefined) return describe(registriesFile, problem)
  }
  return missingKubeletFile(check) ?? (await kubeletDropInProblem(check))
}

const describe = (path: string, { line, text }: YamlProblem): string =>
  line === undefined ? `${path}: ${text}` : `${path}, line ${line}: ${text}`

async function syntaxProblem(check: StartCheck, path: string): Promise<YamlProblem | undefined> {
  const syntax = await askAboutSyntax(check, path)
  if (syntax.is === 'valid') return undefined
  // go-yaml often names the line before the mistake, so Drover's own description comes first.
  const own = certainSyntaxError(check.host.machine, path)
  const problem = syntax.is === 'invalid' ? (own ?? syntax.problem) : own
  return problem && { ...problem, text: `invalid YAML (${problem.text})` }
}

function missingKubeletFile(check: StartCheck): string | undefined {
  const { host, service } = check
  for (const name of ['config', 'config-dir']) {
    const path = flagValues(service.configuration.kubelet.args, name).at(-1) ?? ''
    if (!path.startsWith('/') || path.startsWith(kubeletDropInFolder(service))) continue
    const place = placeOfSetting(check, name, 'kubelet-arg')
    if (place !== undefined && host.machine.stat(path) === undefined)
      return `${place}: ${name} in kubelet-arg names a path that does not exist`
  }
  return undefined
}

/** Kubernetes, `mergeKubeletConfigurations` in cmd/kubelet/app/server.go. */
async function kubeletDropInProblem(check: StartCheck): Promise<string | undefined> {
  const { host, service, from, untried } = check
  const { machine } = host
  if (from === undefined || from.minor < FIRST_MINOR_WITH_DROP_INS) return undefined
  for (const path of kubeletDropIns(machine, service).filter((file) => untried.includes(file))) {
    const problem = isJson(textOfFile(machine, path)) ? undefined : await syntaxProblem(check, path)
    if (problem !== undefined) return describe(path, problem)
    const entries = readYamlEntries(machine, path)
    if (entries === undefined) continue
    const { apiVersion, kind } = Object.fromEntries(entries)
    // Later kubelets may accept other versions of the API.
    if (kind !== KUBELET_HEADER.kind || !String(apiVersion).startsWith('kubelet.config.k8s.io/'))
      return `${path} needs 'apiVersion: ${KUBELET_HEADER.apiVersion}' and 'kind: ${KUBELET_HEADER.kind}'`
  }
  return undefined
}

/** The kubelet also reads JSON that go-yaml rejects. */
function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
