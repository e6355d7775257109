/** `spec.health` of a RolloutPolicy: what follows when an upgrade leaves the cluster degraded. */
import * as f from './policy-fields.ts'

const OBJECT =
  /^((Deployment|DaemonSet|StatefulSet)(\/[a-z0-9*][-a-z0-9*]*)?|Job|Node|Pod)\/[a-z0-9*][-.a-z0-9*]*$/

const object = f.checked(
  f.textWithin({ maxLength: 265, pattern: OBJECT.source }),
  (value) => OBJECT.test(value),
  'must be a Deployment, DaemonSet, StatefulSet, Job, Node or Pod, such as ' +
    'Deployment/metrics-server or DaemonSet/svclb-*',
)

const NAMESPACE = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/

const namespace = f.checked(
  f.textWithin({ maxLength: 63, pattern: NAMESPACE.source }),
  (value) => NAMESPACE.test(value),
  'must be the name of a namespace, such as longhorn-system',
)

export const health = f.group({
  onDegraded: f.choice(['Report', 'Stop'])(
    'What to do if a node, static pod, bundled chart or workload breaks during a Kubernetes ' +
      'upgrade. Report: report it and continue. Stop: also start no more nodes until it recovers ' +
      'or you run "kubectl drover retry". Defaults to Stop if workloads is Protect, and to ' +
      'Report otherwise.',
  ),
  ignore: f.list(object, { ...f.ATOMIC, maxItems: 100 })(
    'Components that never make the cluster count as degraded, such as ' +
      'Deployment/metrics-server, DaemonSet/calico-system/csi-node-driver, ' +
      'Job/helm-install-traefik or Node/edge-*. An asterisk matches any text. At most 100 are ' +
      'allowed.',
    { default: [] },
  ),
  namespaces: f.list(namespace, { ...f.ATOMIC, maxItems: 100 })(
    "Further namespaces whose Deployments, DaemonSets and StatefulSets count for the cluster's " +
      'health. At most 100 are allowed.',
    { default: [] },
  ),
})
