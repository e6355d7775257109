# Keep at most 10% of the nodes unavailable, and observe the first node for 30 minutes. A node that
# cannot be drained in 30 minutes is uncordoned and retried last. The second failure stops the
# rollout. docs/policies.md shows how to create the Secret.
#
# If you already have a policy named default, copy the fields into it.
apiVersion: drover.io/v1alpha1
kind: RolloutPolicy
metadata:
  name: default
  namespace: system-upgrade
spec:
  budget:
    maxUnavailable: 10%
  waves:
    - name: canary
      size: 1
      soak: 30m
  drain:
    timeout: 30m
    onTimeout: Release
  failure:
    maxFailures: 2
  notify:
    - secretRef: { name: slack, key: url }
      events: [ApprovalNeeded, NodeFailed, RolloutStalled, RolloutComplete]
