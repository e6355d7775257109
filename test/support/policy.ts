/** RolloutPolicies as a user applies them. */

export const rolloutPolicy = <Spec extends object>(spec: Spec, name = 'default') => ({
  apiVersion: 'drover.io/v1alpha1' as const,
  kind: 'RolloutPolicy' as const,
  metadata: { name, namespace: 'system-upgrade' },
  spec,
})

/** A policy that selects the Plan `agents`. */
export const agentsPolicy = (spec: object, name = 'careful') =>
  rolloutPolicy({ planNames: ['agents'], ...spec }, name)
