/**
 * Asks the API server whether this machine's node is Ready, with the kubelet's credentials. The
 * kubelet's own health check passes even without a network plugin.
 */
import { X509Certificate } from 'node:crypto'
import * as z from 'zod'
import { messageOf } from '../../base/errors.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import type { Host, HttpsRequest, MachineFiles } from '../machine/host.ts'

export type NodeReadiness =
  | { readonly is: 'Ready'; readonly kubeletVersion: string }
  | { readonly is: 'NotReady'; readonly kubeletVersion: string; readonly cause: string }
  /** This says nothing about the node. A starting API server also answers 401 and 403. */
  | { readonly is: 'NoAnswer'; readonly cause: string }
  | { readonly is: 'NoCredentials' }

const REQUEST_MS = 5000
const MAX_CAUSE = 300

const nodeSchema = z.object({
  status: z.object({
    nodeInfo: z.object({ kubeletVersion: z.string() }),
    conditions: z.array(
      z.object({ type: z.string(), status: z.string(), message: z.string().optional() }),
    ),
  }),
})

export async function nodeReadiness(host: Host, dataDir: string): Promise<NodeReadiness> {
  try {
    const request = requestForOwnNode(host.machine, dataDir)
    if (request === undefined) return { is: 'NoCredentials' }
    const { status, body } = await host.getHttps(request)
    if (status !== 200) return { is: 'NoAnswer', cause: `HTTP status ${status}` }
    return readinessOf(body)
  } catch (error) {
    return { is: 'NoAnswer', cause: shortenLine(messageOf(error), MAX_CAUSE) }
  }
}

/**
 * The service writes these files at each start (`get` in K3s's pkg/agent/config/config.go). The
 * certificate has the node's name whichever setting chose it, and may read only that node.
 */
function requestForOwnNode(machine: MachineFiles, dataDir: string): HttpsRequest | undefined {
  const read = (name: string): string => machine.text(`${dataDir}/agent/${name}`) ?? ''
  const server = /^ +server: (https:\S+)$/m.exec(read('kubelet.kubeconfig'))?.[1]
  if (server === undefined) return undefined
  const cert = read('client-kubelet.crt')
  const name = /^CN=system:node:(.+)$/m.exec(new X509Certificate(cert).subject)?.[1]
  if (name === undefined) return undefined
  return {
    url: new URL(`/api/v1/nodes/${encodeURIComponent(name)}`, server).href,
    tls: { ca: read('server-ca.crt'), cert, key: read('client-kubelet.key') },
    timeoutMs: REQUEST_MS,
  }
}

/** `Unknown` counts as not Ready: the kubelet could reach the API server just as this request did. */
function readinessOf(body: string): NodeReadiness {
  const { nodeInfo, conditions } = nodeSchema.parse(JSON.parse(body)).status
  const ready = conditions.find(({ type }) => type === 'Ready')
  const { kubeletVersion } = nodeInfo
  if (ready?.status === 'True') return { is: 'Ready', kubeletVersion }
  const cause = ready?.message || 'the kubelet gives no reason'
  return { is: 'NotReady', kubeletVersion, cause: shortenLine(cause, MAX_CAUSE) }
}
