import { expect, test } from '@jest/globals'
import { targetOfService } from '../../../../src/payload/find/target.ts'
import { observeBaseline } from '../../../../src/payload/verify/baseline.ts'
import { runWith, serviceOf } from '../../../unit/payload/fixtures.ts'
import { k3sMachine } from '../../../unit/payload/k3s-machine.ts'

test("an operator's static pod on K3s is not taken for one of RKE2's", async () => {
  const machine = k3sMachine()
  machine.file('/var/lib/rancher/k3s/agent/pod-manifests/etcd.yaml', 'kind: Pod\n')
  const target = targetOfService(machine.host, serviceOf(machine))
  expect(await observeBaseline(machine.host, runWith(), target, undefined)).toEqual({
    pods: [],
    unitActive: true,
  })
})
