/** Settings are read in the order of precedence of RKE2 and K3s. */
import { expect, test } from '@jest/globals'
import { findServices, onlyService } from '../../../../src/payload/find/find-service.ts'
import { readConfiguration } from '../../../../src/payload/find/service-config.ts'
import { type K3sSetup, k3sMachine } from '../k3s-machine.ts'

test.each<[K3sSetup, object]>([
  [{ args: '--data-dir /one -data-dir=/two' }, { dataDir: '/two' }],
  [{ args: '--config /one --config /two' }, { configFile: '/one' }],
  [{ config: 'data-dir: /file', environ: 'K3S_DATA_DIR=/variable\0' }, { dataDir: '/file' }],
  [{ args: '-d /data --etcd-snapshot-dir kept/' }, { snapshots: '/data/server/kept' }],
  [{ args: '--disable-agent -disable-agent=false' }, { kubelet: { disabled: false } }],
  [
    { args: 'stray --config /one --disable-agent' },
    { configFile: '/one', kubelet: { disabled: false } },
  ],
  [{ args: '--disable-agent false --kubelet-arg v=1' }, { kubelet: { disabled: true, args: [] } }],
  [{ args: '-d /one --etcd-arg --data-dir=/two' }, { dataDir: '/one' }],
])('%j gives %j', (setup, expected) => {
  const { configuration } = onlyService(findServices(k3sMachine(setup).host), undefined)
  expect(configuration).toMatchObject({ ...expected })
})

test("RKE2's programs show its data directory, whatever flags it ignores", () => {
  const commands = [['server', 'stray', '-d', '/other']]
  const line = { commands, strayWords: 'EndsFlags', complete: false } as const
  const { machine } = k3sMachine().host
  expect(readConfiguration(machine, 'rke2', line, {}, '/seen').dataDir).toBe('/seen')
})
