/**
 * Asks etcd whether a majority stays healthy while this member restarts. The controller has checked
 * that before it created the Job, but minutes can pass until the restart.
 */
import { messageOf } from '../../base/errors.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import { datastoreOf } from '../rollback/datastore.ts'
import { type EtcdMember, LOCAL_ORIGINS, listEtcdMembers, type MemberList } from './etcd-members.ts'
import type { Host } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { Refusal } from '../refusal.ts'

type Installation = Parameters<typeof datastoreOf>[1]

/**
 * Errors after which the check is skipped: nothing listens at the address, the member is a learner
 * (etcd's api/v3rpc/rpctypes/error.go), or there is no certificate. After any other error, such as
 * a timeout, the member may still vote.
 */
const SKIPS_CHECK =
  /ECONNREFUSED|EADDRNOTAVAIL|EAFNOSUPPORT|ENETUNREACH|not supported for learner|does not exist$/
const POLL_MS = 2000
const MAX_DESCRIPTION = 200

/**
 * Call this before anything is changed, so that a reboot during the wait starts the old release.
 * @throws Refusal `EtcdQuorum`
 */
export async function waitForQuorum(
  host: Host,
  run: Run,
  installation: Installation,
): Promise<void> {
  const { clock } = host
  const { quorumWaitMs } = run.options
  const deadline = clock.mono() + quorumWaitMs
  let risk = await quorumRisk(host, run, installation)
  if (risk !== undefined) run.say(`waiting up to ${quorumWaitMs / 1000} s because ${risk}`)
  while (risk !== undefined) {
    if (clock.mono() >= deadline) throw quorumRefusal(risk)
    await clock.sleep(POLL_MS, run.signal)
    risk = await quorumRisk(host, run, installation)
  }
}

export const quorumRefusal = (risk: string): Refusal =>
  new Refusal(
    'EtcdQuorum',
    `${risk}. The service was not restarted. Repair or remove the unhealthy members, or set DROVER_PAYLOAD_NO_QUORUM_CHECK=true in the Plan's spec.upgrade.envs`,
  )

/** Returns why a restart would break quorum now; undefined when nothing shows that it would. */
export async function quorumRisk(
  host: Host,
  { options, say }: Run,
  installation: Installation,
): Promise<string | undefined> {
  if (!options.quorumCheck || datastoreOf(host.machine, installation).kind !== 'Etcd')
    return undefined
  const { dataDir } = installation
  let local: MemberList
  try {
    local = await askLocalMember(host, dataDir)
  } catch (error) {
    if (!skipsCheck(error))
      return `restarting this server might break etcd quorum: its own member cannot be asked for the member list (${oneLine(messageOf(error))})`
    say(`warning: cannot ask etcd for its members, so quorum is not checked: ${messageOf(error)}`)
    return undefined
  }
  const voters = local.members.filter(({ isLearner }) => !isLearner)
  if (!voters.some(({ id }) => id === local.responder)) return undefined
  const others = voters.filter(({ id }) => id !== local.responder)
  const problems = await Promise.all(others.map((member) => problemOf(host, dataDir, member)))
  const unhealthy = problems.filter((problem) => problem !== undefined)
  const healthy = others.length - unhealthy.length
  // With one or two members there is no majority without this one. Then all others must be healthy,
  // as in src/rollout/guards/quorum.ts.
  const needed = Math.min(others.length, Math.floor(voters.length / 2) + 1)
  if (healthy >= needed) return undefined
  return `restarting this server would break etcd quorum: ${healthy} of ${voters.length} members would remain healthy (${needed} required); unhealthy: ${unhealthy.join(', ')}`
}

async function askLocalMember(host: Host, dataDir: string): Promise<MemberList> {
  const errors: unknown[] = []
  for (const origin of LOCAL_ORIGINS) {
    try {
      return await listEtcdMembers(host, dataDir, origin, 'serializable')
    } catch (error) {
      errors.push(error)
    }
  }
  throw errors.find((error) => !skipsCheck(error)) ?? errors[0]
}

const skipsCheck = (error: unknown): boolean => SKIPS_CHECK.test(messageOf(error))

const oneLine = (text: string): string => shortenLine(text.replaceAll(/\s+/g, ' '), MAX_DESCRIPTION)

/** Returns the member's name and its problem; undefined when it is healthy. */
async function problemOf(
  host: Host,
  dataDir: string,
  { id, name, url }: EtcdMember,
): Promise<string | undefined> {
  const describe = (problem: string): string => oneLine(`${name} (${problem})`)
  if (url === undefined) return describe('not started')
  try {
    const { responder } = await listEtcdMembers(host, dataDir, url, 'linearizable')
    return responder === id ? undefined : describe(`another member answers at ${url}`)
  } catch (error) {
    return describe(messageOf(error))
  }
}
