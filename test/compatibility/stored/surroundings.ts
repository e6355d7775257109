/**
 * The upgrade image, channel server and webhook receiver that a rollout uses, both when it is
 * recorded and when it is taken over.
 */
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import type { Outside } from '../../../src/base/process.ts'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import type { ImageProgram } from '../../../src/sandbox/machines/model.ts'
import { payloadProgram } from '../../../src/commands/sandbox/payload.ts'
import { upgradeProgram } from '../../../src/sandbox/programs/upgrade.ts'
import { pause } from '../../../src/sandbox/timers.ts'
import { NEW, OLD } from '../../support/controller/harness.ts'
import { exceptInPullPods } from '../pull-pods.ts'

export const CHANNEL = 'https://channels.example.com/v1-release/channels/stable'
export const WEBHOOK = 'https://hooks.example.com/drover'
export const PREVIOUS_MINOR = 'v1.32.9+rke2r1'

/** Long enough that an upgrade is still running when the next controller takes over. */
const UPGRADE_MS = 60_000

export interface Observed {
  /** UIDs of the Jobs whose upgrade container has started, by node. */
  readonly upgradeJobs: Record<string, string[]>
  /** The events that the webhook has received. */
  readonly notified: string[]
  /** The version that the channel `stable` names. */
  stable: string
}

export const nothingObserved = (): Observed => ({ upgradeJobs: {}, notified: [], stable: OLD })

export function outsideFor(observed: Observed): Outside {
  return {
    async get(url) {
      const version =
        url === CHANNEL ? observed.stable : url.endsWith('/v1.32') ? PREVIOUS_MINOR : NEW
      const location = `https://releases.example.com/tag/${version}`
      return { status: 302, statusLine: 'HTTP/1.1 302 Found', headers: { location }, body: '' }
    },
    async post(_url, body) {
      const { event, wave } = body as unknown as NotifyMessage
      observed.notified.push(wave === undefined ? event : `${event} ${wave}`)
      return { status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' }
    },
  }
}

export function installUpgradeImage(sandbox: Sandbox, observed: Observed): void {
  const stock = slowUpgrade(upgradeProgram('rke2'), observed, UPGRADE_MS)
  sandbox.programs.set('rancher/rke2-upgrade', exceptInPullPods(stock))
  sandbox.programs.set('drover', slowPayload(observed, UPGRADE_MS))
}

/** The payload of a supervised upgrade or a restart. Its checks do not count as an upgrade. */
export function slowPayload(observed: Observed, ms: number): ImageProgram {
  const upgrade = slowUpgrade(payloadProgram, observed, ms)
  return (pod, machine, io) => {
    const changesMachine = io.args.includes('upgrade') || io.args.includes('restart')
    return (changesMachine ? upgrade : payloadProgram)(pod, machine, io)
  }
}

function slowUpgrade(upgrade: ImageProgram, { upgradeJobs }: Observed, ms: number): ImageProgram {
  return async (pod, machine, io) => {
    if (io.args.includes('prepare')) return upgrade(pod, machine, io)
    const job = pod.metadata.ownerReferences?.[0]?.uid ?? pod.metadata.uid
    upgradeJobs[machine.name] = [...new Set([...(upgradeJobs[machine.name] ?? []), job])]
    return (await pause(io.clock, ms, io.killed)) ? upgrade(pod, machine, io) : 143
  }
}
