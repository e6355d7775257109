/** Runs `drover install` and `uninstall` on virtual time. The installed pods run the controller. */
import { afterEach } from '@jest/globals'
import { bundleIn, UNPACK_CONTAINER } from '../../../../src/api/pods/bundle.ts'
import { whenAborted } from '../../../../src/base/abort.ts'
import type { Transport } from '../../../../src/base/process.ts'
import { formatError } from '../../../../src/cli/errors.ts'
import { installController } from '../../../../src/commands/install/run.ts'
import { readInstallFlags } from '../../../../src/commands/install/flags.ts'
import { uninstallController } from '../../../../src/commands/uninstall/run.ts'
import type { Shipped } from '../../../../src/commands/install/shipped.ts'
import { runController } from '../../../../src/controller/run.ts'
import type { Deployment } from '../../../../src/kube/objects/types.ts'
import { descriptionOf } from '../../../../tools/install-files.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { CONTROLLER, createWorld, settingsFor } from '../../../support/controller/harness.ts'
import { type Story, storyOf } from '../../../support/controller/story.ts'
import { root } from '../../../support/root.ts'

export const NS = 'system-upgrade'
export const SUC = 'system-upgrade-controller'
export const DEPLOYMENTS = `/apis/apps/v1/namespaces/${NS}/deployments`

/** The commit would change the names of the pods, and so the order of events. */
const description = { ...descriptionOf(root), build: { version: '1.0.0' } }
export const buildNumber = (number: number): Shipped => ({
  ...description,
  bundle: Uint8Array.of(number),
})

interface Options {
  readonly build?: Shipped
  /** Gets the method and the path. It can delay the write, or throw instead of it. */
  readonly beforeWrite?: (write: string) => unknown
}

const stories: Story[] = []

afterEach(async () => {
  for (const s of stories.splice(0)) await s.stop()
})

export async function emptyCluster() {
  const s = storyOf(await createWorld({ cluster: { servers: 1, agents: 0 } }))
  stories.push(s)
  const { sandbox } = s
  const peek = (resource: string, name: string) => sandbox.server.peek(resource, name, NS)
  const deployment = (name = 'drover') => peek('deployments', name) as unknown as Deployment
  const missingParts = (pod = deployment().spec?.template.spec) =>
    bundleIn(pod)!.configMaps.filter((name) => !peek('configmaps', name))
  sandbox.programs.set('node', async (pod, _machine, io) => {
    if (io.container.name === UNPACK_CONTAINER) return missingParts(pod.spec).length
    const controller = sandbox.spawn(
      (process, signal) => runController(process, settingsFor(io.env), signal),
      { name: pod.metadata.name, user: CONTROLLER },
    )
    await whenAborted(io.killed)
    controller.crash()
    return 0
  })

  /** Resolves with `ok` or `error`, followed by the output in one line. */
  async function start(args: string, { build = buildNumber(1), beforeWrite }: Options = {}) {
    const [command = '', ...flags] = args.split(' ')
    const line = lineOf(command, [...flags, '--yes'])
    const process = sandbox.process('drover-cli', 'admin')
    const transport: Transport = {
      watch: (request, signal) => process.transport.watch(request, signal),
      async send(request, signal) {
        if (request.method !== 'GET' && request.query?.['dryRun'] === undefined)
          await beforeWrite?.(`${request.method} ${request.path}`)
        return process.transport.send(request, signal)
      },
    }
    const session = {
      ...line,
      process: { ...process, transport },
      settings: { ...settingsFor(), namespace: line.values['namespace'] ?? NS },
      output: 'text' as const,
      cluster: 'prod',
      command: 'drover',
      kubectl: 'kubectl',
      close: () => undefined,
    }
    let text = ''
    const stdout = { write: (more: string) => (text += more) }
    const terminal = {
      stdout,
      stderr: stdout,
      env: {},
      isInteractive: false,
      confirm: async () => false,
    }
    const { signal } = new AbortController()
    const running =
      command === 'install'
        ? installController(session, build, readInstallFlags(line), terminal, signal)
        : uninstallController(session, () => build, terminal, signal)
    const end = await running.then((result) => (result === 1 ? 'error' : 'ok'), formatError)
    return `${end} ${text}`.replaceAll(/\s+/g, ' ')
  }

  async function run(args: string, options?: Options) {
    let result = ''
    void start(args, options).then((text) => (result = text))
    await s.until('the command has ended', () => result !== '')
    return result
  }
  return { s, start, run, peek, deployment, missingParts }
}

/** A Deployment with SUC's image and label. */
export function controllerDeployment(
  name: string,
  namespace: string,
  container: object = {},
  pod: object = {},
) {
  const labels = { 'upgrade.cattle.io/controller': SUC }
  const containers = [{ name: SUC, image: `rancher/${SUC}:v0.20.1`, ...container }]
  const spec = { tolerations: [{ operator: 'Exists' }], containers, ...pod }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  }
}
