# Rollout limits for all Plans in the namespace that no other RolloutPolicy applies to.
# All fields are optional; docs/reference/policy-fields.md describes them.
apiVersion: drover.io/v1alpha1
kind: RolloutPolicy
metadata:
  name: default
  namespace: system-upgrade
spec:
  # Check and back up each node first, and roll back a release that does not start.
  supervise: Auto
  # At most 10% of the nodes, and one per zone, can be unavailable at once for any reason.
  budget:
    maxUnavailable: 10%
    spread:
      - topologyKey: topology.kubernetes.io/zone
        maxUnavailable: 1
  # Start node upgrades only on Saturday nights, and not during the holidays.
  windows:
    - start: "0 22 * * SAT"
      duration: 6h
      timeZone: Europe/Berlin
  exclusions:
    - from: "2026-12-18T00:00:00Z"
      to: "2027-01-04T00:00:00Z"
      reason: holiday freeze
  # Upgrade one node first. The rest follow after 30 minutes and a manual approval.
  waves:
    - name: canary
      size: 1
      soak: 30m
      approval: Manual
  # If a drain times out, uncordon the node and retry it after all the others.
  drain:
    timeout: 30m
    onTimeout: Release
  # Continue after one failed node, and stop after the second.
  failure:
    maxFailures: 2
  # The webhook URL is in a Secret, which needs a label before RolloutPolicies can use it:
  # kubectl -n system-upgrade create secret generic slack --from-literal=url=https://hooks.slack.com/services/...
  # kubectl -n system-upgrade label secret slack drover.io/readable=true
  notify:
    - secretRef: { name: slack, key: url }
      events: [ApprovalNeeded, NodeFailed, RolloutStalled, RolloutComplete]
