/** The kubelet's credentials on the machine in memory, and an API server that knows its node. */
import type { Distribution } from '../../../src/api/releases/version.ts'
import { selfSigned } from '../kube/certificate.ts'
import { runningVersion } from './kit.ts'
import type { Machine } from './machine.ts'

export const NO_NETWORK = 'container runtime network not ready: cni plugin not initialized'

/** The node's Ready condition, or what happens instead of an answer. */
export type NodeAnswer = 'True' | 'False' | 'Unknown' | 'refused' | 403

const MESSAGES = { True: 'ready', False: NO_NETWORK, Unknown: 'Kubelet stopped posting' }
const kubelet = selfSigned('system:node:node-1.example')

/** @param answerFor takes the version that runs */
export function serveOwnNode(
  machine: Machine,
  answerFor: (version: string) => NodeAnswer,
  distribution: Distribution = 'rke2',
  reportedFor = (version: string) => version,
): void {
  const files = {
    'kubelet.kubeconfig': 'clusters:\n- cluster:\n    server: https://127.0.0.1:6444\n',
    'client-kubelet.crt': kubelet.cert,
    'client-kubelet.key': kubelet.key,
    'server-ca.crt': 'authority',
  }
  for (const [name, text] of Object.entries(files))
    machine.file(`/var/lib/rancher/${distribution}/agent/${name}`, text)
  machine.state.https = async ({ url, tls }) => {
    const version = runningVersion(machine) ?? ''
    const answer = answerFor(version)
    if (answer === 'refused' || tls.ca !== 'authority') throw new Error('connect ECONNREFUSED')
    const isOwn = url === 'https://127.0.0.1:6444/api/v1/nodes/node-1.example'
    if (answer === 403 || !isOwn || tls.key !== kubelet.key) return { status: 403, body: '{}' }
    const conditions = [
      { type: 'DiskPressure', status: 'False' },
      { type: 'Ready', status: answer, message: MESSAGES[answer] },
    ]
    const status = { nodeInfo: { kubeletVersion: reportedFor(version) }, conditions }
    return { status: 200, body: JSON.stringify({ status }) }
  }
}
