/** `spec.health` of a RolloutPolicy: what follows when an upgrade leaves the cluster degraded. */
import * as f from './policy-fields.ts'

const OBJECT = /^(Deployment|DaemonSet|StatefulSet|Job|Node)\/[a-z0-9][-.a-z0-9]*$/

const object = f.checked(
  f.textWithin({ maxLength: 265, pattern: OBJECT.source }),
  (value) => OBJECT.test(value),
  'must be a Deployment, DaemonSet, StatefulSet, Job or Node, such as Deployment/metrics-server',
)

export const health = f.group({
  onDegraded: f.choice(['Report', 'Stop'])(
    'What to do if a chart or workload in kube-system breaks during a Kubernetes upgrade. ' +
      'Report: report it and continue. Stop: also start no more nodes until it recovers or you ' +
      'run "kubectl drover retry". Defaults to Report.',
    { default: 'Report' },
  ),
  ignore: f.list(object, { ...f.ATOMIC, maxItems: 100 })(
    'Nodes, and objects in kube-system, that never make the cluster count as degraded, such as ' +
      'Deployment/metrics-server, Job/helm-install-traefik or Node/edge-1. At most 100 are ' +
      'allowed.',
    { default: [] },
  ),
})
