/** The network of the test machines: one bridge, with no route out. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root as project } from '../../support/root.ts'
import { API_ADDRESS, BRIDGE_ADDRESS } from './layout.ts'

/** Address of a machine on the bridge. */
export const addressOf = (number: number): string =>
  BRIDGE_ADDRESS.replace(/\d+\.\d+$/, `1.${number}`)
/** Addresses of the pods on a machine, except those that use its network. */
const podsOf = (number: number): string => `10.42.${number}.0/24`

/**
 * Creates the network bridge that connects all machines and the API server. It is shared by all
 * test files.
 */
export function createBridge(): void {
  if (spawnSync('ip', ['link', 'show', 'br0'], { stdio: 'ignore' }).status === 0) return
  ip('link set lo up')
  // Without an address of its own, the bridge uses a machine's. When that machine stops, the others
  // lose the bridge for half a minute.
  ip('link add br0 address 02:00:00:00:00:01 type bridge')
  for (const address of [`${BRIDGE_ADDRESS}/16`, `${API_ADDRESS}/32`])
    ip(`addr add ${address} dev br0`)
  ip('link set br0 up')
}

const ip = (command: string): unknown => execFileSync('ip', command.split(' '))

/** Gives a machine's pods their addresses, and a route to them from the bridge. */
export function writePodNetwork(root: string, number: number): void {
  const template = readFileSync(join(project, 'test/e2e/nodes/machine/files/cni.conflist'), 'utf8')
  const folder = join(root, 'etc/cni/net.d')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'pods.conflist'), template.replace('POD_SUBNET', podsOf(number)))
  ip(`route replace ${podsOf(number)} via ${addressOf(number)}`)
}

/** Frees a stopped machine's name and address. Its namespace can linger while connections close. */
export function unplug(name: string, number: number): void {
  spawnSync('ip', ['link', 'delete', `v-${name}`], { stdio: 'ignore' })
  ip(`neighbour flush to ${addressOf(number)}`)
}
