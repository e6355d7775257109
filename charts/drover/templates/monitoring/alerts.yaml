{{- /* Written by tools/write-manifests.js from manifests/components/monitoring/alerts.yaml. */}}
{{- if (.Values.monitoring).enabled }}
# One alert for each situation that needs an operator. `runbook` points to Drover's documentation.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: drover
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
spec:
  groups:
    - name: drover
      rules:
        # Failed nodes, withdrawn releases and a degraded cluster have their own alerts. Pauses,
        # aborts, holds and blocked releases are intentional.
        - alert: DroverNeedsPerson
          expr: max by (namespace, plan, reason) (drover_stalled{ended_by="person", reason!~"NodeFailed|ReleaseWithdrawn|ClusterDegraded|Paused|Aborted|NamespaceHeld|ReleaseBlocked"}) > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "Plan {{ "{{" }} $labels.plan }} needs manual action: {{ "{{" }} $labels.reason }}"
            description: The rollout cannot continue until an operator acts. Run `kubectl drover status` to see what to do.
            runbook: "docs/runbook.md#{{ "{{" }} $labels.reason | toLower }}"
        # No `for`, because Drover has already waited for DROVER_STALLED_AFTER and ignores
        # intentional waits. No reason label, because the reason can change during a stall.
        - alert: DroverNotMoving
          expr: max by (namespace, plan) (drover_stalled{ended_by!="person"}) > 0
          labels:
            severity: warning
          annotations:
            summary: "Plan {{ "{{" }} $labels.plan }} has made no progress for a long time"
            description: The rollout is waiting for a condition that has not resolved by itself. Run `kubectl drover status` to see what it is waiting for.
            runbook: docs/runbook.md#runbook
        - alert: DroverNodeLost
          expr: max by (namespace, plan) (drover_failed_nodes{reason="NodeLost"}) > 0
          labels:
            severity: critical
          annotations:
            summary: "Plan {{ "{{" }} $labels.plan }}: {{ "{{" }} $value }} node(s) did not come back after the upgrade"
            description: The kubelet has stopped sending heartbeats. Run `kubectl drover status` to find the node, then check the machine.
            runbook: docs/runbook.md#nodelost
        - alert: DroverNodeFailed
          expr: max by (namespace, plan, reason) (drover_failed_nodes{reason!="NodeLost"}) > 0
          labels:
            severity: warning
          annotations:
            summary: "Plan {{ "{{" }} $labels.plan }}: the upgrade failed on {{ "{{" }} $value }} node(s) with {{ "{{" }} $labels.reason }}"
            description: Run `kubectl drover status` to see which nodes failed and why.
            runbook: docs/runbook.md#failures
        # Also fires if no replica is running or being scraped.
        - alert: DroverNoLeader
          expr: absent(leader_election_master_status{job="drover"} == 1)
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: Drover has no leader
            description: All rollouts have stopped. Running upgrade Jobs will finish, but their nodes will stay cordoned. Check the controller pods.
            runbook: docs/runbook.md#no-leader
        - alert: DroverErrors
          expr: sum by (namespace) (increase(controller_runtime_reconcile_errors_total{job="drover"}[15m])) > 5
          labels:
            severity: warning
          annotations:
            summary: Drover is failing to reconcile Plans
            description: More than 5 reconciles failed in the last 15 minutes. Check the log of the leader pod.
            runbook: docs/runbook.md#internalerror
        # After a day, DroverChannelSilent takes over.
        - alert: DroverChannelFails
          expr: sum by (namespace) (increase(drover_channel_polls_total{result!="resolved"}[1h])) > 3 unless on (namespace) max_over_time(drover_channel_silent_seconds[1h]) > 86700
          labels:
            severity: warning
          annotations:
            summary: A release channel is not returning a valid version
            description: Plans that use the channel keep their current version. Their LatestResolved condition shows the error.
            runbook: docs/runbook.md#versionunresolved
        # The alerts about releases have no plan label, because the Plans of servers and agents
        # would report the same problem twice.
        - alert: DroverChannelSilent
          expr: max by (namespace) (drover_channel_silent_seconds) > 86400
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: A release channel has not returned a release for more than a day
            description: The cluster gets no new releases, and does not learn of withdrawn ones. The LatestResolved condition of the Plans shows the error.
            runbook: docs/runbook.md#silent-channel
        - alert: DroverReleaseWithdrawn
          expr: max by (namespace, version) (drover_release_withdrawn) > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "The channel has withdrawn release {{ "{{" }} $labels.version }}"
            description: Nodes may already run it. No more nodes are upgraded to it, and none is downgraded. Find out why it was withdrawn.
            runbook: docs/runbook.md#withdrawn-release
        # A lost node has its own alert.
        - alert: DroverClusterDegraded
          expr: max by (namespace) (drover_cluster_health{state="Degraded"} or drover_stalled{reason="ClusterDegraded"}) > 0 unless on (namespace) drover_failed_nodes{reason="NodeLost"}
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The cluster is in a worse state than before the upgrade
            description: Run `kubectl drover status` to see what is broken. A version is not qualified while this lasts.
            runbook: docs/runbook.md#degraded-cluster
        # Only if no other alert names the cause.
        - alert: DroverSoakStuck
          expr: max by (namespace, version) (drover_release_soak{state=~"Interrupted|Overdue"}) > 0 unless on (namespace) (drover_cluster_health{state="Degraded"} or drover_release_withdrawn or drover_stalled)
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "The soak of version {{ "{{" }} $labels.version }} cannot end"
            description: The version is not qualified, so anything that waits for the Plans to be Ready keeps waiting. Run `kubectl drover status` to see why.
            runbook: docs/runbook.md#stuck-soak
        - alert: DroverNotificationFailed
          expr: sum by (namespace) (increase(drover_notifications_total{result=~"refused|failed"}[1h])) > 0
          labels:
            severity: warning
          annotations:
            summary: Drover could not deliver a notification to a webhook
            description: Rollouts are not affected. The NotifyFailed event on the RolloutPolicy identifies the webhook.
            runbook: docs/runbook.md#warnings
{{- end }}
