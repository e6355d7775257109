/** Reads names for completion from the kubeconfig or the cluster. */
import { homedir } from 'node:os'
import { plansPath } from '../../api/names.ts'
import { withDeadline } from '../../base/abort.ts'
import { systemClock } from '../../base/clock.ts'
import { createClient } from '../../kube/client/client.ts'
import { kubeconfigFiles } from '../../kube/client/config.ts'
import { knownContexts } from '../../kube/client/kubeconfig-contexts.ts'
import type { CommandLine } from '../command-line.ts'
import { openSession } from '../connect.ts'
import type { Named } from './suggest.ts'

/** The shell is frozen while it waits. */
const DEADLINE_MS = 3000
const METADATA_ONLY = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1'

/** Throws after the deadline, which also covers a credential plugin that hangs. */
export async function listNames(
  what: Named,
  typed: CommandLine,
  signal: AbortSignal,
): Promise<readonly string[]> {
  // The scripts pass words as they were typed, without expansions.
  const kubeconfig = typed.values['kubeconfig']?.replace(/^(~|\$HOME)(?=\/)/, () => homedir())
  if (what === 'context')
    return knownContexts(kubeconfigFiles(kubeconfig, process.env)).map(({ name }) => name)
  const { context, namespace } = typed.values
  const line = { ...typed, values: { kubeconfig, context, namespace } }
  return withDeadline(systemClock, DEADLINE_MS, signal, (inTime) =>
    namesInCluster(what, line, inTime),
  )
}

async function namesInCluster(
  what: Exclude<Named, 'context'>,
  line: CommandLine,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const options = { pluginMs: DEADLINE_MS, search: what === 'plan' }
  const session = await openSession(line, signal, options)
  try {
    const namespace = encodeURIComponent(session.settings.namespace)
    const path = {
      node: '/api/v1/nodes',
      namespace: '/api/v1/namespaces',
      plan: plansPath(namespace),
    }[what]
    const { items } = await createClient(session.process, { signal }).list<{
      readonly metadata: { readonly name: string }
    }>(path, { accept: METADATA_ONLY, retries: 0 })
    return items.map(({ metadata }) => metadata.name).filter((name) => /^[\w.-]+$/.test(name))
  } finally {
    session.close()
  }
}
