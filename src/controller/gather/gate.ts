/**
 * Evaluates the check of a gate. Its requests have deadlines and size limits. A check that cannot
 * be evaluated throws, and the gate blocks the rollout.
 */
import type {
  GateCheck,
  ObjectCheck,
  PodsAbsentCheck,
  PrometheusCheck,
  SecretKey,
} from '../../api/policy/gates-and-hooks.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client, ReadOptions } from '../../kube/client/client.ts'
import { createDiscovery } from '../../kube/client/discovery.ts'
import { compileLabelSelector, formatSelector } from '../../kube/objects/selector.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { GateSeen } from '../../rollout/reconcile/questions.ts'
import { readBoundedList } from './bounded-list.ts'
import { evaluateObjects } from './gate-objects.ts'
import { queryURL, readAnswer } from './gate-prometheus.ts'
import type { Reader, Sources } from './reader.ts'
import { readSecretKey } from './secret.ts'

/** For each request. There are no retries, because the check is soon evaluated again. */
const READ: ReadOptions = { timeoutMs: 10_000, retries: 0 }

/** What a selector may match. Up to four gates are evaluated at the same time. */
const LIMITS = { maxItems: 500, maxBytes: 16_000_000 }

export function gateReader({ process, client }: Sources): Reader<'gate'> {
  const evaluate = createEvaluateGate(process, client)
  return {
    slow: true,
    maxPauseMs: 30_000,
    read: ({ check, namespace }) => evaluate(check, namespace),
  }
}

/** `namespace`: the namespace of the Secrets that the check names. */
type EvaluateGate = (check: GateCheck, namespace: string) => Promise<GateSeen>

export function createEvaluateGate(process: Process, client: Client): EvaluateGate {
  const discovery = createDiscovery(client, process.clock)
  const neverAborted = new AbortController().signal

  async function checkObjects(check: ObjectCheck): Promise<GateSeen> {
    const { apiVersion, of, namespace, name } = check
    const { prefix, plural, namespaced } = await discovery.find(apiVersion, of, READ)
    if (!namespaced && namespace !== undefined)
      throw new Error(
        `kind ${of} is cluster-scoped; remove object.namespace from this entry of the ` +
          "RolloutPolicy's spec.gates",
      )
    if (namespaced && namespace === undefined && name !== undefined)
      throw new Error(
        `kind ${of} is namespaced; set object.namespace in this entry of the RolloutPolicy's ` +
          'spec.gates',
      )
    const where = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`
    const path = `${prefix}${where}/${plural}`
    if (name === undefined)
      return evaluateObjects(check, await matching<JsonObject>(path, check.selector))
    try {
      return evaluateObjects(check, [
        await client.get<JsonObject>(`${path}/${encodeURIComponent(name)}`, READ),
      ])
    } catch (error) {
      if (isNotFound(error))
        throw new Error(`${of} ${where === '' ? '' : `${namespace}/`}${name} does not exist`, {
          cause: error,
        })
      throw error
    }
  }

  async function checkPodsAbsent({ namespace, selector }: PodsAbsentCheck): Promise<GateSeen> {
    const path =
      namespace === undefined
        ? '/api/v1/pods'
        : `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`
    const pods = await matching<Pod>(path, selector)
    const active = pods.filter(
      ({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed',
    )
    return {
      is: 'pods',
      pods: active.map(({ metadata, spec }) => ({
        namespace: metadata?.namespace ?? '',
        name: metadata?.name ?? '',
        node: spec?.nodeName ?? '',
      })),
    }
  }

  async function matching<T>(
    path: string,
    selector: ObjectCheck['selector'],
  ): Promise<readonly T[]> {
    const compiled = compileLabelSelector(selector)
    if (compiled.is === 'Failed') throw new Error(compiled.error)
    const labelSelector = formatSelector(compiled.selector)
    const query = labelSelector === '' ? {} : { labelSelector }
    const found = await readBoundedList<T>(client, path, { ...READ, ...LIMITS, query })
    if (found === undefined)
      throw new Error(
        `more than ${LIMITS.maxItems} objects match the label selector; use a more specific ` +
          'selector',
      )
    return found
  }

  async function checkPrometheus(check: PrometheusCheck, namespace: string): Promise<GateSeen> {
    const { tokenSecretRef, caSecretRef } = check
    const token =
      tokenSecretRef === undefined
        ? undefined
        : (await secretValue(namespace, tokenSecretRef)).trim()
    // Other characters, such as line breaks, could add headers to the request.
    if (token !== undefined && !/^[\x21-\x7e]+$/.test(token))
      throw new Error(
        `key ${tokenSecretRef?.key} of Secret ${tokenSecretRef?.name} must contain a bearer token`,
      )
    const ca =
      caSecretRef === undefined ? check.caBundle : await secretValue(namespace, caSecretRef)
    const headers = {
      accept: 'application/json',
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    }
    const answer = readAnswer(
      check,
      await process.outside.get(queryURL(check), headers, READ.timeoutMs ?? 0, neverAborted, ca),
    )
    if (answer.is === 'Failed') throw new Error(answer.error)
    return answer.seen
  }

  async function secretValue(namespace: string, { name, key }: SecretKey): Promise<string> {
    try {
      return await readSecretKey(client, namespace, { name, key }, READ)
    } catch (error) {
      if (isNotFound(error)) throw new Error(`Secret ${name} does not exist`, { cause: error })
      throw error
    }
  }

  return (check, namespace) => {
    switch (check.is) {
      case 'object':
        return checkObjects(check)
      case 'podsAbsent':
        return checkPodsAbsent(check)
      case 'prometheus':
        return checkPrometheus(check, namespace)
    }
  }
}
