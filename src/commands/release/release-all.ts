/**
 * `drover release` without a node: the deprecated predecessor of `drover uninstall`. It does not
 * stop the controller.
 */
import { CommandError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { openSession } from '../../cli/connect.ts'
import { confirm } from '../../cli/terminal/confirm.ts'
import { clusterName, isInteractive, print } from '../../cli/terminal/terminal.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { releaseAllNodes } from '../../controller/public/installation.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import type { ReleaseFlag } from './definition.ts'

const WARNING =
  'Warning: "drover release" without a node is deprecated. Use "drover uninstall", which also stops the controller. To remove holds, name the nodes or select them with -l.'

/**
 * False with any flag of the current form: `drover release $NODE --yes` with an empty variable must
 * not release every node.
 */
export function isReleaseAll({ positionals, flags, values }: CommandLine<ReleaseFlag>): boolean {
  const current = [flags['yes'], flags['dry-run'], values['selector'], values['output']]
  return positionals.length === 0 && current.every((given) => given === undefined)
}

/**
 * Returns exit code 0, or 1 when the user declines or something could not be released.
 * @throws when a controller holds the Lease
 */
export async function releaseAll(
  line: CommandLine<ReleaseFlag>,
  signal: AbortSignal,
): Promise<number> {
  writeLines(process.stderr, [WARNING])
  const session = await openSession(line, signal)
  try {
    const { settings } = session
    const client = createClient(session.process, { signal })
    const holder = await leaseHolder(client, settings)
    if (holder !== '' && line.flags['force'] !== true) {
      const lease = `${settings.namespace}/${settings.name}`
      throw new CommandError(
        'LeaseHeld',
        `controller ${holder} still holds the leader election Lease ${lease}; stop the controller first, or use --force`,
      )
    }
    if (isInteractive()) {
      print(process.stdout, [
        `Release all nodes of ${clusterName(session)}: Drover's cordons are removed, even from a node that is being drained.`,
      ])
      if (!(await confirm(signal))) {
        print(process.stdout, ['Nothing was changed.'])
        return 1
      }
    }
    const all = line.flags['all'] === true
    const {
      done,
      left,
      warnings = [],
    } = await releaseAllNodes(client, {
      ...settings,
      keepFailures: !all,
      now: all,
      nowFlag: '--all',
      keepEndedJobs: true,
    })
    writeLines(process.stdout, done)
    writeLines(process.stderr, [
      ...warnings.map((line) => `warning: ${line}`),
      ...left.map((line) => `not released: ${line}`),
    ])
    if (done.length === 0 && left.length === 0) writeLines(process.stdout, ['nothing to release'])
    return left.length === 0 ? 0 : 1
  } finally {
    session.close()
  }
}

/** Empty when there has been no leader yet, or the last one stopped cleanly. */
async function leaseHolder(client: Client, { namespace, name }: Settings): Promise<string> {
  try {
    const path = leasePath(namespace, name)
    const lease = await client.get<{ spec?: { holderIdentity?: string } }>(path)
    return lease.spec?.holderIdentity ?? ''
  } catch (error) {
    if (isNotFound(error)) return ''
    throw error
  }
}
