/** How the commands that Drover prints begin, so that they reach the cluster that it shows. */
import { basename, delimiter, resolve } from 'node:path'
import type { Prefixes } from '../api/reasons/advice.ts'
import type { Settings } from '../base/settings.ts'
import { shellCommand, shellQuote } from '../base/shell.ts'
import { withoutPassword } from '../base/url.ts'
import type { CommandLine } from './command-line.ts'

/** Whether the name by which this process was started begins with the prefix. */
export const isStartedAs = (
  prefix: string,
  paths: readonly string[] = [process.argv0, process.argv[1] ?? ''],
): boolean => paths.some((path) => basename(path).startsWith(prefix))

export const isPlugin = (): boolean => isStartedAs('kubectl-')

export function prefixesOf(
  { values }: Pick<CommandLine, 'values'>,
  settings: Pick<Settings, 'namespace' | 'nodeName' | 'kubeConfig' | 'masterURL'>,
  plugin: boolean,
): Prefixes {
  const { namespace, nodeName, kubeConfig, masterURL } = settings
  // Absolute, because another directory may have another cluster's file under the same name.
  const files = (values['kubeconfig'] ?? kubeConfig ?? '')
    .split(delimiter)
    .flatMap((file) => (file === '' ? [] : resolve(file)))
  const context = values['context'] || undefined
  const inPod = nodeName !== undefined
  // The files and addresses in the settings of the controller's pod mean nothing outside of it.
  const kubeconfig = inPod && values['kubeconfig'] === undefined ? '' : files.join(delimiter)
  const isList = kubeconfig.includes(delimiter)
  // kubectl's flag takes only one file.
  const kubectl = isList ? `KUBECONFIG=${shellQuote(kubeconfig)} kubectl` : 'kubectl'
  const server = inPod || !masterURL ? undefined : withoutPassword(masterURL)
  return {
    command: shellCommand(plugin || inPod ? 'kubectl drover' : 'drover', [], {
      '--context': context,
      '--kubeconfig': kubeconfig || undefined,
      '-n': (namespace === 'system-upgrade' ? values['namespace'] : namespace) || undefined,
      '--name': values['name'] || undefined,
    }),
    kubectl: shellCommand(kubectl, [], {
      '--context': context,
      '--kubeconfig': isList ? undefined : kubeconfig || undefined,
      '--server': server,
    }),
  }
}
