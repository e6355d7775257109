/** The oldest Kubernetes version that Drover supports. */
import { DroverError } from '../../base/errors.ts'
import type { Client } from '../../kube/client/client.ts'

/**
 * Older API servers drop the validation rules (CEL) from Drover's CRDs. The chart's `kubeVersion`
 * states the same version.
 */
export const MIN_KUBERNETES_MINOR = 25

/** @throws DroverError `UnsupportedKubernetes` when the API server is too old */
export async function requireSupportedKubernetes(
  client: Client,
  signal: AbortSignal,
): Promise<void> {
  const { gitVersion = '' } = await client.get<{ readonly gitVersion?: string }>('/version', {
    signal,
  })
  const minor = /^v1\.(\d+)\./.exec(gitVersion)?.[1]
  if (minor === undefined || Number(minor) >= MIN_KUBERNETES_MINOR) return
  const minimum = `1.${MIN_KUBERNETES_MINOR}`
  const message =
    `Kubernetes ${gitVersion} is not supported: Drover needs ${minimum} or newer. ` +
    `Upgrade the control-plane nodes to ${minimum} manually or with system-upgrade-controller first`
  throw new DroverError('UnsupportedKubernetes', message, { retry: 'never' })
}
