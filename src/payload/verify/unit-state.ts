/** Asks systemd whether the service has finished starting. */
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'

const SYSTEMCTL_MS = 10_000
const ACTIVE = 'ActiveState=active'

/**
 * RKE2 and K3s notify systemd once etcd and the API server are ready and their startup hooks have
 * run (K3s, pkg/cli/server/server.go and pkg/agent/run.go). Returns false where an active unit does
 * not mean that: with another type than `notify`, or with `--log`, whose wrapper process notifies
 * at once (pkg/cli/cmds/log_linux.go).
 */
export async function hasReportedReady(host: Host, service: Service): Promise<boolean> {
  const hasWrapper = service.processes.length > 1
  const properties = await propertiesOf(host, service)
  return !hasWrapper && properties.includes('Type=notify') && properties.includes(ACTIVE)
}

/** Returns false without systemd. */
export async function isUnitActive(host: Host, service: Service): Promise<boolean> {
  return (await propertiesOf(host, service)).includes(ACTIVE)
}

async function propertiesOf(host: Host, { unit }: Service): Promise<readonly string[]> {
  if (unit === undefined) return []
  const command = ['systemctl', 'show', '--property=ActiveState,Type', unit.name]
  return (await host.runOnMachine(command, SYSTEMCTL_MS)).stdout.split('\n')
}
