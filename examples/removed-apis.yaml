# Do not start an upgrade to v1.34 while clients still use APIs that are removed in v1.34.
#
# The Plan's status lists these APIs. To find the clients, search the audit log for the annotation
# k8s.io/removed-release. API servers keep reporting past requests until they restart, so restart
# them after you have updated the clients.
#
# Before the next minor version, change `removed_release`.
#
# If you have a policy, such as default, add the gate there. This policy would replace yours, with
# its windows and notifications.
apiVersion: drover.io/v1alpha1
kind: RolloutPolicy
metadata:
  name: removed-apis
  namespace: system-upgrade
spec:
  planNames: [server-plan]
  gates:
    - name: removed-apis
      at: [PlanStart]
      prometheus:
        # The Prometheus of Rancher's monitoring chart. It must scrape the API servers.
        url: http://rancher-monitoring-prometheus.cattle-monitoring-system:9090
        # The second part returns 0 if there are no such requests. Without API server metrics, the
        # result is empty and the gate blocks the rollout.
        query: >-
          max by (group, version, resource) (apiserver_requested_deprecated_apis{removed_release="1.34"})
          or 0 * count(apiserver_request_total)
        expect: { operator: eq, value: 0 }
