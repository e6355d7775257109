/** Reads the pods of a node, and the DaemonSets that determine whether they can be evicted. */
import { isNotFound } from '../../kube/client/api-error.ts'
import type { DrainPod } from '../../rollout/reconcile/questions.ts'
import { daemonSetOf } from '../../rollout/stages/drain/filters.ts'
import { createNodePods } from './node-pods.ts'
import type { Reader, Sources } from './reader.ts'

/** DaemonSets are rarely created or deleted. */
const DAEMONSET_MAX_AGE_MS = 300_000

/**
 * The API server accepts any text as an owner's name. A DaemonSet whose name does not match this
 * cannot exist.
 */
const DAEMONSET_NAME = /^[a-z0-9][-.a-z0-9]*$/

export function drainReader(sources: Sources): Reader<'drain'> {
  const { client } = sources
  const { clock } = sources.process
  const podsOn = createNodePods(sources)
  const daemonSets = new Map<string, { at: number; exists: boolean }>()

  /**
   * Returns the existing DaemonSets among those that own these pods, as `namespace/name`. As with
   * kubectl, a pod whose DaemonSet is gone needs `force`.
   */
  async function daemonSetsOf(pods: readonly DrainPod[]): Promise<ReadonlySet<string>> {
    const named = new Set<string>()
    for (const pod of pods) {
      const name = daemonSetOf(pod)
      if (name !== undefined && DAEMONSET_NAME.test(name))
        named.add(`${pod.metadata?.namespace ?? ''}/${name}`)
    }
    for (const [key, { at }] of daemonSets)
      if (clock.mono() - at > DAEMONSET_MAX_AGE_MS) daemonSets.delete(key)
    const existing = new Set<string>()
    for (const key of named) {
      const known = daemonSets.get(key)
      const exists = known?.exists ?? (await daemonSetExists(key))
      if (known === undefined) daemonSets.set(key, { at: clock.mono(), exists })
      if (exists) existing.add(key)
    }
    return existing
  }

  async function daemonSetExists(key: string): Promise<boolean> {
    const [namespace, name] = key.split('/')
    try {
      await client.get(`/apis/apps/v1/namespaces/${namespace}/daemonsets/${name}`)
      return true
    } catch (error) {
      if (isNotFound(error)) return false
      throw error
    }
  }

  return {
    brief: true,
    async read({ about: node, maxAgeMs }) {
      const listed = await podsOn(node, maxAgeMs === 0)
      return { ...listed, daemonSets: await daemonSetsOf(listed.pods) }
    },
  }
}
