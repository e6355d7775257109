/** Reads the Lease of a node, which its kubelet renews every 10 seconds. */
import { messageOf } from '../../base/errors.ts'
import { isRefusal, type Reader, type Sources } from './reader.ts'

interface Lease {
  readonly spec?: { readonly renewTime?: string; readonly leaseDurationSeconds?: number }
}

export const heartbeatReader = ({
  process: { clock },
  client,
  caches: { heartbeats },
}: Sources): Reader<'heartbeat'> => ({
  async read({ about: node }) {
    const began = clock.mono()
    try {
      const { spec } = await client.get<Lease>(
        `/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/${node}`,
      )
      heartbeats.sawLease(node, spec?.renewTime ?? '', began, spec?.leaseDurationSeconds)
      return true
    } catch (error) {
      if (isRefusal(error)) heartbeats.refused(node, messageOf(error))
      throw error
    }
  },
})
