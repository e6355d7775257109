/** The protection of workloads during a rollout: its modes, and what it reads and writes on pods. */

export const WORKLOAD_MODES = ['Protect', 'Report'] as const

/** On a pod. With the value `false`, the pod never runs beside its replacement. */
export const ANNOTATION_REPLACE_FIRST = 'drover.io/start-replacement-first'

/** On a pod that Drover has taken out of its ReplicaSet. The value is the pod's template hash. */
export const LABEL_DETACHED = 'drover.io/detached'

/** On the same pod: `NAME/UID` of the ReplicaSet. */
export const ANNOTATION_DETACHED_FROM = 'drover.io/detached-from'

/** On a detached pod whose other labels are gone too, so that it gets no new requests. */
export const ANNOTATION_RETIRED = 'drover.io/retired'

/** A Deployment's ReplicaSets select their pods by this label. */
export const LABEL_TEMPLATE_HASH = 'pod-template-hash'

/** `Kind/namespace/name`. The parts go into requests, and come from owner references and node records. */
export const WORKLOAD_ID =
  /^(Deployment|StatefulSet|ReplicaSet)\/[a-z0-9][-a-z0-9]{0,62}\/[a-z0-9][-.a-z0-9]{0,252}$/

/** This many are evidence against a release. One can be broken for reasons of its own. */
export const FAILING_WORKLOADS = 2

/** Longer than the kubelet's longest back-off, so each pod has had another try. */
export const WORKLOADS_FAILING_MS = 360_000
