/** Runs in the guest. Boots two test machines as the other suites do, and writes report.json. */
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root as folder } from '../../../support/root.ts'
import { until } from '../../distributions/until.ts'
import { boot, type BootedMachine } from '../../nodes/boot.ts'
import { hierarchies, removeCgroup } from '../../nodes/cgroups.ts'
import { CGROUP_VARIABLE, layout } from '../../nodes/layout.ts'
import { missingCgroups } from '../../nodes/needs.ts'
import { addressOf, createBridge } from '../../nodes/network.ts'

const paths = layout(folder)
const POD_SECONDS = 420
const GROUP = 'drover-machines'

function start(name: string, number: number, files: string): Promise<BootedMachine> {
  return boot(paths, {
    name,
    number,
    role: 'agent',
    env: { BOOT_PROGRAMS: paths.programs, BOOT_RESTART_SECONDS: '1' },
    furnish(root) {
      mkdirSync(dirname(root), { recursive: true })
      renameSync(files, root)
    },
  })
}

const askPod = (from: BootedMachine, number: number): Promise<string> =>
  until(
    `the pod on machine ${number} responds`,
    () => from.on('busybox', 'wget', '-qO-', `http://${addressOf(number)}`),
    POD_SECONDS,
  )

process.env[CGROUP_VARIABLE] = GROUP
const missing = missingCgroups()
createBridge()
const systemd = await start('systemd', 1, paths.systemd)
const supervisor = await start('supervisor', 2, paths.skeleton)
const responses = await Promise.all([askPod(supervisor, 1), askPod(systemd, 2)])
const groupOfCommands = await systemd.on('cat', '/proc/self/cgroup')
await supervisor.stop()
await systemd.powerCycle()
await until('the machine is back', () => systemd.on('systemctl', 'is-active', 'basic.target'))
await systemd.stop()

const groups = hierarchies()
  .map((tree) => join(tree, GROUP))
  .filter((group) => existsSync(group))
for (const group of groups) await removeCgroup(group)
writeFileSync(join(folder, 'report.json'), JSON.stringify({ missing, responses, groupOfCommands }))
