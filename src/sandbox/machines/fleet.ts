import { TransportError } from '../../base/errors.ts'
import type { Transport } from '../../base/process.ts'
import type { Pod } from '../../kube/objects/types.ts'
import { createComponentClient } from '../client.ts'
import { PODS } from '../kinds.ts'
import { watchCache } from '../watch-cache.ts'
import { createEtcd } from './etcd.ts'
import { createImages } from './images.ts'
import type { FleetOptions, Kubelet, MachineFleet } from './model.ts'

export function createFleet(options: FleetOptions): MachineFleet {
  const { clock, random, signal } = options
  const client: MachineFleet['client'] = (user, reachable) => {
    const transport = options.as(user)
    return createComponentClient(
      reachable === undefined ? transport : whileReachable(transport, reachable),
      clock,
      random,
      signal,
    )
  }
  const pods = watchCache<Pod>(client('system:nodes'), PODS, {
    indexes: { node: (pod) => (pod.spec?.nodeName === undefined ? [] : [pod.spec.nodeName]) },
  })
  const kubelets = new Map<string, Kubelet>()
  pods.onChange(({ before, after }) => {
    const node = (after ?? before)?.spec?.nodeName
    if (node !== undefined) kubelets.get(node)?.onPod(before, after)
  })
  return {
    clock,
    random,
    signal,
    log: options.log,
    pods,
    programs: options.programs,
    images: createImages(clock),
    releases: new Map(),
    etcd: createEtcd(clock),
    heartbeatMs: options.heartbeatMs ?? 10_000,
    statusEveryMs: options.statusEveryMs ?? 300_000,
    kubeletEndpoint: options.kubeletEndpoint,
    kubelets,
    client,
    podTransport: (pod) =>
      options.as(
        `system:serviceaccount:${pod.metadata.namespace ?? 'default'}:${pod.spec?.serviceAccountName ?? 'default'}`,
      ),
    appendLog: (uid, container, line) => options.appendLog(uid, container, line),
    renewLease: options.renewLease,
    async start() {
      pods.start()
      await pods.synced
    },
  }
}

const whileReachable = (transport: Transport, reachable: () => boolean): Transport => ({
  ...transport,
  async send(request, signal) {
    if (!reachable()) throw new TransportError('ConnectionFailed', 'connection refused')
    return transport.send(request, signal)
  },
})
