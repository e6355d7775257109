/** The network probe: what its pod is asked, what it answers, and what Drover stores about it. */
import * as z from 'zod'
import { parseStoredJson } from '../state/stored-json.ts'

/** The value of drover.io/role on probe pods, and the name of their container. */
export const PROBE_ROLE = 'network-probe'

/** The type of a Plan's condition that names what the probe could not check. */
export const NETWORK_CHECKED = 'NetworkChecked'

export const PROBE_CHECKS = ['Start', 'Service', 'DNS', 'Peer'] as const

export type ProbeCheck = (typeof PROBE_CHECKS)[number]

/** The program's only argument, as JSON. */
export interface ProbeRequest {
  readonly checks: readonly ProbeCheck[]
  /** Addresses of DNS pods on other nodes. One answer is enough. */
  readonly peers: readonly string[]
  /** How long a failing check is repeated. */
  readonly tryMs: number
}

const checks = z.array(z.enum(PROBE_CHECKS)).max(PROBE_CHECKS.length)

/** It has no free text, because a kubelet can report anything. */
const result = z.object({ passed: checks, failed: checks })

export type ProbeResult = Readonly<z.infer<typeof result>>

/** @param text the container's termination message */
export function parseProbeResult(text: string): ProbeResult | undefined {
  const parsed = parseStoredJson(text, result)
  return parsed.is === 'Ok' ? parsed.value : undefined
}

/** A later release may have stored other checks. */
export const knownProbeChecks = (stored: readonly string[] = []): ProbeCheck[] =>
  PROBE_CHECKS.filter((check) => stored.includes(check))

export const MAX_UNCHECKED_LENGTH = 400

export const nodeProbeSchema = z.looseObject({
  /** The checks that passed before the node's upgrade. */
  passed: z.array(z.string()),
  /** What is not checked on this node, and why. */
  unchecked: z.string().max(MAX_UNCHECKED_LENGTH).optional(),
})

export type NodeProbe = Readonly<z.infer<typeof nodeProbeSchema>>

export const planProbeSchema = z.looseObject({
  hash: z.string(),
  /** What passed on the first server, before the release could change any chart. */
  baseline: z.looseObject({ node: z.string(), passed: z.array(z.string()) }).optional(),
  /** The probe between the servers and the agents. `at` is a stamp. */
  afterCharts: z
    .discriminatedUnion('state', [
      z.looseObject({ state: z.literal('Done'), unchecked: z.string().optional() }),
      z.looseObject({
        state: z.literal('Failed'),
        message: z.string(),
        at: z.number(),
        retrySeen: z.string(),
      }),
    ])
    .optional(),
  /** The first nodes on which something was not checked. */
  unchecked: z.array(z.looseObject({ node: z.string(), message: z.string() })).optional(),
})

export type PlanProbe = Readonly<z.infer<typeof planProbeSchema>>
