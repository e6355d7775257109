/**
 * Soaking: the node is back in service, and is watched for the policy's soak or the Plan's
 * `postCompleteDelay`.
 */
import { hold } from '../../api/reasons.ts'
import { compareToTarget } from '../../api/version.ts'
import { formatTime } from '../../base/clock.ts'
import { partAway } from '../pass/control-plane.ts'
import { patchNode, recordOf } from '../pass/node.ts'
import { failAway } from './endings.ts'
import { at, hasTimeLeft, type Stage, type Started } from './stage.ts'

export const soaking: Stage<Started> = (started, pass) => {
  const { node, work } = started
  const { delaySeconds = 0 } = work
  if (work.provenAt === undefined) {
    if (delaySeconds <= 0) return undefined
    // Uncordoned now, labelled when the soak is over, as SUC does.
    const record = { ...recordOf(node), work: { ...work, provenAt: formatTime(pass.now.wall) } }
    pass.step(node.name, [patchNode(node, record, { uncordon: true })])
    return at('Soaking')
  }
  const end = Date.parse(work.provenAt) + delaySeconds * 1000
  const left = end - pass.now.wall
  const away = work.disruptive ? partAway(node, pass) : undefined
  if (
    node.ready !== 'True' ||
    (work.kubernetes && compareToTarget(node.kubeletVersion, work.target) !== 0) ||
    away !== undefined
  ) {
    const state = `node ${node.name} is at ${node.kubeletVersion}, Ready ${node.ready}${away === undefined ? '' : `, and ${away}`}`
    const since = pass.timers.since('away', started.key).mono
    const limit = Math.max(since + pass.rules(work.plan).timeoutMs, pass.now.mono + left)
    if (!hasTimeLeft(started, limit, pass))
      return failAway(
        started,
        `${state} at the end of its soak`,
        pass,
        away === undefined ? 'VersionMismatch' : undefined,
      )
    return at('Soaking', hold('Verifying', `the node was proven; now ${state}`))
  }
  if (left <= 0) return undefined
  pass.wakeAtWall(end)
  return at(
    'Soaking',
    hold('Soaking', `the node is watched until ${formatTime(end)}`, { retryAt: end }),
  )
}
