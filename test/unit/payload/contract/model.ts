/** The sandbox's model of the payload, on a machine of the sandbox. */
import { parsePayloadResult } from '../../../../src/api/pods/payload-result.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { diskOf } from '../../../../src/sandbox/programs/payload/disk.ts'
import { payloadProgram } from '../../../../src/sandbox/programs/payload.ts'
import type { Call, Setup, Subject } from './subject.ts'

const SETTLE_MS = 120_000
const LIMIT_MS = 1_800_000

export async function modelSubject({ role, version }: Setup): Promise<Subject> {
  const sandbox = createSandbox()
  const machine = sandbox.machine({
    name: 'node-1',
    role: role === 'agent' ? 'agent' : 'server',
    version,
    ...(role === 'SQLite server' ? { roles: ['control-plane'] } : {}),
  })
  if (role === 'server') sandbox.machine({ name: 'node-2', role, version })
  await sandbox.run(() => machine.ready, SETTLE_MS)

  async function start({ command, to, fault, attempt, flags, env }: Call) {
    if (fault !== undefined) sandbox.releases.set(to, fault)
    const container = { name: command }
    const image = `rancher/${machine.spec.distro}-upgrade:${to.replace('+', '-')}`
    const annotations = { 'drover.io/attempt': attempt }
    const pod = {
      metadata: { name: 'pod', uid: 'uid', resourceVersion: '1', annotations },
      spec: { initContainers: [{ name: 'copy', image }], containers: [container] },
    }
    let message = ''
    const code = await payloadProgram(pod, machine, {
      container,
      args: ['payload', command, ...flags],
      env,
      version: '1',
      api: sandbox.as('payload'),
      clock: sandbox.clock,
      random: sandbox.random,
      log: () => {},
      leaveMessage(text) {
        message = text
      },
      killed: new AbortController().signal,
      read: async () => undefined,
    })
    return { code, result: parsePayloadResult(message) }
  }

  return {
    run: (call) => sandbox.finish(start(call), LIMIT_MS),
    async runUntilPowerLoss(call) {
      const running = start(call)
      await sandbox.run(() => machine.onDisk === call.to, SETTLE_MS)
      machine.reboot()
      await sandbox.finish(running, LIMIT_MS)
      await sandbox.run(() => false, SETTLE_MS)
    },
    async installManually(release) {
      machine.replaceBinary(release)
      machine.restartService()
      await sandbox.run(() => false, SETTLE_MS)
    },
    loseNetworkWith(release) {
      Object.defineProperty(machine.trouble, 'notReady', { get: () => machine.running === release })
    },
    breakMachine() {
      machine.trouble.badRelease = true
    },
    onDisk: () => machine.onDisk,
    backups: () => diskOf(machine).backups.map(({ name }) => name),
    stop: () => sandbox.stop(),
  }
}
