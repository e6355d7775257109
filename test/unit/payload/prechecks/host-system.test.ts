import { expect, test } from '@jest/globals'
import { refuseAlpineBuild } from '../../../../src/payload/prechecks/host-system.ts'
import { serviceOf } from '../fixtures.ts'
import { k3sMachine } from '../k3s-machine.ts'

test("/usr/bin/k3s is Alpine's build only if the package k3s is installed", async () => {
  const machine = k3sMachine({ openrc: true })
  const service = { ...serviceOf(machine), binary: '/usr/bin/k3s', direct: true }
  const checkWith = (name: string): Promise<void> => {
    machine.file('/lib/apk/db/installed', `C:Q1\nP:${name}\nV:1.33.4.1-r0\n`)
    return refuseAlpineBuild(machine.host.machine, service)
  }
  await expect(checkWith('k3s')).rejects.toMatchObject({ reason: 'OwnedByPackage' })
  await expect(checkWith('k3s-doc')).resolves.toBeUndefined()
})
