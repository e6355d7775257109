/**
 * `drover release` without a node: the deprecated predecessor of `drover uninstall`. It does not
 * stop the controller.
 */
import type { Settings } from '../base/settings.ts'
import { giveBack } from '../controller/give-back.ts'
import { isNotFound } from '../kube/client/api-error.ts'
import { type Client, createClient } from '../kube/client/client.ts'
import { leasePath } from '../kube/client/lease.ts'
import { readCommandLine } from './command-line.ts'
import { CONNECTION_TEXTS, openSession } from './connect.ts'

export const RELEASE_ALL_USAGE = `
Deprecated; use "drover uninstall" instead: drover release [--all] [--force]
Without a node, uncordons the nodes that Drover cordoned, and releases its slots and kured's lock. Stop the controller first.

  --all              also forget failures, rollout state and upgrades in progress (their Jobs continue)
  --force            continue even if a controller holds the Lease
`

const WARNING =
  'Warning: "drover release" without a node is deprecated. Use "drover uninstall", which also stops the controller.\n'

/**
 * False with `--yes` or `--dry-run`: `drover release $NODE --yes` with an empty variable must not
 * release every node.
 */
export function isReleaseAll(argv: readonly string[]): boolean {
  const { positionals, flags } = readCommandLine(argv, CONNECTION_TEXTS, [
    'all',
    'force',
    'yes',
    'dry-run',
  ])
  return positionals.length === 0 && flags['yes'] !== true && flags['dry-run'] !== true
}

/**
 * Returns exit code 0, or 1 when a controller holds the Lease or something could not be released.
 */
export async function releaseAll(argv: readonly string[], signal: AbortSignal): Promise<number> {
  process.stderr.write(WARNING)
  const session = await openSession(argv, ['all', 'force'])
  try {
    const { settings, flags } = session
    const client = createClient(session.process, { signal })
    const holder = await leaseHolder(client, settings)
    if (holder !== '' && flags['force'] !== true) {
      const lease = `${settings.namespace}/${settings.name}`
      process.stderr.write(
        `drover: ${holder} holds the Lease ${lease}; stop the controller first, or use --force\n`,
      )
      return 1
    }
    const all = flags['all'] === true
    const { done, left } = await giveBack(client, {
      ...settings,
      keepFailures: !all,
      now: all,
      nowFlag: '--all',
      keepEndedJobs: true,
    })
    for (const line of done) process.stdout.write(`${line}\n`)
    for (const line of left) process.stderr.write(`left: ${line}\n`)
    if (done.length === 0 && left.length === 0) process.stdout.write('nothing was held\n')
    return left.length === 0 ? 0 : 1
  } finally {
    session.close()
  }
}

/** Empty when no controller has led yet, or the last one stopped cleanly. */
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
