/** What an operator does in several scenarios. */
import { expect } from '@jest/globals'
import type { RealCluster } from './cluster.ts'
import type { RealMachine } from './machine.ts'
import { payloadImage } from './prepared.ts'
import type { RealRelease } from './releases.ts'
import { note } from './until.ts'

const SETUP_FILE = '/var/lib/drover/restore-setup.sh'

/** Arguments of `drover` for an upgrade with upstream's image. */
export const upgradeTo = ({ version }: RealRelease): readonly string[] => [
  'upgrade',
  '--yes',
  `--to=${version}`,
]

/** The same with Drover's own image. */
export const payloadUpgradeTo = (release: RealRelease): readonly string[] => [
  ...upgradeTo(release),
  `--image=${payloadImage(release.distribution)}`,
]

interface PrintedPlan {
  readonly metadata: { readonly name: string }
  readonly spec: { readonly upgrade: { args?: readonly string[] } }
}

/** Returns one of the Plans that `drover` would write with these arguments. */
export async function printedPlan(
  cluster: RealCluster,
  name: string,
  args: readonly string[],
): Promise<PrintedPlan> {
  const printed = await cluster.drover(...args, '--dry-run', '--output=json').exitsWith(0)
  const { items } = JSON.parse(printed) as { items: PrintedPlan[] }
  const plan = items.find(({ metadata }) => metadata.name === name)
  if (plan === undefined) throw new Error(`The command printed no Plan ${name}.`)
  return plan
}

/** The Plan of `drover upgrade` for the servers, with one variable for the payload. */
export async function serverPlanWith(
  cluster: RealCluster,
  release: RealRelease,
  variable: { readonly name: string; readonly value: string },
): Promise<PrintedPlan> {
  const plan = await printedPlan(cluster, 'server-plan', upgradeTo(release))
  const upgrade = { ...plan.spec.upgrade, envs: [variable] }
  return { ...plan, spec: { ...plan.spec, upgrade } }
}

/** Pastes each command of the restore in a server's rollback.txt on the machines that its step names. */
export async function followRollbackInstructions(
  cluster: RealCluster,
  server: RealMachine,
): Promise<void> {
  const places: Readonly<Record<string, readonly RealMachine[]>> = {
    'this server': [server],
    'every server': cluster.servers,
    'every other server': cluster.servers.filter((other) => other !== server),
    'every agent': cluster.machines.filter(({ role }) => role === 'agent'),
  }
  const text = server.read('/var/lib/drover/rollback.txt')
  const steps = [...text.matchAll(/^\d+\. On ([^:]+):.*?^ {2}([^\n]+)/gms)]
  expect(steps.map(([, place]) => place)).toContain('this server')
  for (const [step, place = '', command = ''] of steps) {
    expect(Object.keys(places)).toContain(place)
    for (const machine of places[place] ?? []) {
      if (step.includes(SETUP_FILE)) await machine.on('sh', '-c', server.read(SETUP_FILE))
      note(`${machine.name}$ ${command}`)
      await machine.on('sh', '-c', command.replace('<ADDRESS>', server.address))
    }
  }
}
