{{- /* Written by tools/write-manifests.js from manifests/components/monitoring/dashboard.yaml. */}}
{{- if (.Values.monitoring).enabled }}
# Grafana's sidecar loads dashboards from ConfigMaps with this label.
apiVersion: v1
kind: ConfigMap
metadata:
  name: drover-dashboard
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
    grafana_dashboard: "1"
data:
  drover.json: |
    {
      "uid": "drover",
      "title": "Drover",
      "tags": ["drover"],
      "schemaVersion": 39,
      "editable": true,
      "time": { "from": "now-6h", "to": "now" },
      "refresh": "30s",
      "templating": {
        "list": [
          { "name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus" },
          {
            "name": "plan",
            "label": "Plan",
            "type": "query",
            "datasource": { "type": "prometheus", "uid": "${datasource}" },
            "query": { "query": "label_values(drover_nodes, plan)", "refId": "plan" },
            "refresh": 2,
            "includeAll": true,
            "allValue": ".*",
            "multi": true,
            "current": { "text": "All", "value": "$__all" }
          }
        ]
      },
      "panels": [
        { "id": 1, "type": "row", "title": "Rollouts", "gridPos": { "x": 0, "y": 0, "w": 24, "h": 1 }, "collapsed": false, "panels": [] },
        {
          "id": 2,
          "type": "stat",
          "title": "Leader",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 0, "y": 1, "w": 6, "h": 4 },
          "targets": [
            {
              "refId": "A",
              "expr": "leader_election_master_status{job=\"drover\"} == 1",
              "legendFormat": "{{ "{{" }}pod}}",
              "instant": true,
              "range": false
            }
          ],
          "fieldConfig": { "defaults": { "noValue": "none" }, "overrides": [] },
          "options": { "textMode": "name", "colorMode": "none", "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 3,
          "type": "stat",
          "title": "Version",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 6, "y": 1, "w": 6, "h": 4 },
          "targets": [
            { "refId": "A", "expr": "count by (version) (drover_build_info)", "legendFormat": "{{ "{{" }}version}}", "instant": true, "range": false }
          ],
          "fieldConfig": { "defaults": {}, "overrides": [] },
          "options": { "textMode": "name", "colorMode": "none", "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 4,
          "type": "stat",
          "title": "Stalled Plans",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 12, "y": 1, "w": 6, "h": 4 },
          "targets": [
            { "refId": "A", "expr": "count(max by (plan) (drover_stalled{plan=~\"$plan\"})) or vector(0)", "instant": true, "range": false }
          ],
          "fieldConfig": {
            "defaults": {
              "thresholds": { "mode": "absolute", "steps": [{ "color": "green", "value": null }, { "color": "red", "value": 1 }] }
            },
            "overrides": []
          },
          "options": { "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 5,
          "type": "stat",
          "title": "Failed nodes",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 18, "y": 1, "w": 6, "h": 4 },
          "targets": [{ "refId": "A", "expr": "sum(drover_failed_nodes{plan=~\"$plan\"}) or vector(0)", "instant": true, "range": false }],
          "fieldConfig": {
            "defaults": {
              "thresholds": { "mode": "absolute", "steps": [{ "color": "green", "value": null }, { "color": "red", "value": 1 }] }
            },
            "overrides": []
          },
          "options": { "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 6,
          "type": "timeseries",
          "title": "Nodes by phase",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 0, "y": 5, "w": 12, "h": 8 },
          "targets": [{ "refId": "A", "expr": "sum by (phase) (drover_nodes{plan=~\"$plan\"})", "legendFormat": "{{ "{{" }}phase}}" }],
          "fieldConfig": { "defaults": { "min": 0, "custom": { "fillOpacity": 40, "stacking": { "mode": "normal" } } }, "overrides": [] }
        },
        {
          "id": 7,
          "type": "bargauge",
          "title": "Progress by Plan",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 12, "y": 5, "w": 12, "h": 8 },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (plan) (drover_nodes{plan=~\"$plan\", phase=\"Done\"}) / (sum by (plan) (drover_nodes{plan=~\"$plan\"}) > 0)",
              "legendFormat": "{{ "{{" }}plan}}",
              "instant": true,
              "range": false
            }
          ],
          "fieldConfig": {
            "defaults": {
              "unit": "percentunit",
              "min": 0,
              "max": 1,
              "thresholds": { "mode": "absolute", "steps": [{ "color": "green", "value": null }] }
            },
            "overrides": []
          },
          "options": { "orientation": "horizontal", "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 8,
          "type": "table",
          "title": "Why Plans and nodes are waiting",
          "description": "Drover's runbook (docs/runbook.md) explains each reason.",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 0, "y": 13, "w": 12, "h": 8 },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (plan, reason, ended_by) (drover_holds{plan=~\"$plan\"})",
              "instant": true,
              "range": false,
              "format": "table"
            }
          ],
          "fieldConfig": { "defaults": {}, "overrides": [] },
          "transformations": [
            {
              "id": "organize",
              "options": {
                "excludeByName": { "Time": true },
                "renameByName": { "plan": "Plan", "reason": "Reason", "ended_by": "Resolved by", "Value": "Count" }
              }
            }
          ]
        },
        {
          "id": 9,
          "type": "table",
          "title": "Failures",
          "description": "Drover's runbook (docs/runbook.md) explains each reason.",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 12, "y": 13, "w": 12, "h": 8 },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (plan, reason) (drover_failed_nodes{plan=~\"$plan\"})",
              "instant": true,
              "range": false,
              "format": "table"
            }
          ],
          "fieldConfig": { "defaults": {}, "overrides": [] },
          "transformations": [
            {
              "id": "organize",
              "options": { "excludeByName": { "Time": true }, "renameByName": { "plan": "Plan", "reason": "Reason", "Value": "Nodes" } }
            }
          ]
        },
        {
          "id": 10,
          "type": "bargauge",
          "title": "Average time per phase",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 0, "y": 21, "w": 12, "h": 8 },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (phase) (increase(drover_phase_duration_seconds_sum[$__range])) / (sum by (phase) (increase(drover_phase_duration_seconds_count[$__range])) > 0)",
              "legendFormat": "{{ "{{" }}phase}}",
              "instant": true,
              "range": false
            }
          ],
          "fieldConfig": {
            "defaults": { "unit": "s", "min": 0, "thresholds": { "mode": "absolute", "steps": [{ "color": "blue", "value": null }] } },
            "overrides": []
          },
          "options": { "orientation": "horizontal", "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 11,
          "type": "timeseries",
          "title": "Evictions",
          "description": "Pod evictions by result. Blocked evictions were refused by a PodDisruptionBudget or an admission webhook.",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 12, "y": 21, "w": 12, "h": 8 },
          "targets": [
            { "refId": "A", "expr": "sum by (result) (increase(drover_evictions_total[$__rate_interval]))", "legendFormat": "{{ "{{" }}result}}" }
          ],
          "fieldConfig": { "defaults": { "min": 0, "custom": { "fillOpacity": 40, "stacking": { "mode": "normal" } } }, "overrides": [] }
        },
        {
          "id": 19,
          "type": "stat",
          "title": "Next release",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 0, "y": 29, "w": 8, "h": 4 },
          "targets": [
            {
              "refId": "A",
              "expr": "min by (version) (drover_release_start_timestamp_seconds{plan=~\"$plan\"}) * 1000",
              "legendFormat": "{{ "{{" }}version}}",
              "instant": true,
              "range": false
            }
          ],
          "fieldConfig": { "defaults": { "unit": "dateTimeAsIso", "noValue": "none" }, "overrides": [] },
          "options": { "textMode": "value_and_name", "colorMode": "none", "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 20,
          "type": "stat",
          "title": "Cluster health",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 8, "y": 29, "w": 8, "h": 4 },
          "targets": [
            {
              "refId": "A",
              "expr": "max by (state) (drover_cluster_health{plan=~\"$plan\"})",
              "legendFormat": "{{ "{{" }}state}}",
              "instant": true,
              "range": false
            }
          ],
          "fieldConfig": { "defaults": { "noValue": "not watched" }, "overrides": [] },
          "options": { "textMode": "name", "colorMode": "none", "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        {
          "id": 21,
          "type": "stat",
          "title": "Soak",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 16, "y": 29, "w": 8, "h": 4 },
          "targets": [
            {
              "refId": "A",
              "expr": "max by (version, state) (drover_release_soak{plan=~\"$plan\"})",
              "legendFormat": "{{ "{{" }}version}}: {{ "{{" }}state}}",
              "instant": true,
              "range": false
            }
          ],
          "fieldConfig": { "defaults": { "noValue": "none" }, "overrides": [] },
          "options": { "textMode": "name", "colorMode": "none", "reduceOptions": { "calcs": ["lastNotNull"] } }
        },
        { "id": 12, "type": "row", "title": "Controller", "gridPos": { "x": 0, "y": 33, "w": 24, "h": 1 }, "collapsed": false, "panels": [] },
        {
          "id": 13,
          "type": "timeseries",
          "title": "Reconciles per second",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 0, "y": 34, "w": 8, "h": 7 },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (result) (rate(controller_runtime_reconcile_total{job=\"drover\"}[$__rate_interval]))",
              "legendFormat": "{{ "{{" }}result}}"
            }
          ],
          "fieldConfig": { "defaults": { "min": 0 }, "overrides": [] }
        },
        {
          "id": 14,
          "type": "timeseries",
          "title": "Reconcile duration, 95th percentile",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 8, "y": 34, "w": 8, "h": 7 },
          "targets": [
            {
              "refId": "A",
              "expr": "histogram_quantile(0.95, sum by (le) (rate(controller_runtime_reconcile_time_seconds_bucket{job=\"drover\"}[$__rate_interval])))",
              "legendFormat": "p95"
            }
          ],
          "fieldConfig": { "defaults": { "unit": "s", "min": 0 }, "overrides": [] }
        },
        {
          "id": 15,
          "type": "timeseries",
          "title": "API requests per second",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 16, "y": 34, "w": 8, "h": 7 },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (method, code) (rate(rest_client_requests_total{job=\"drover\"}[$__rate_interval]))",
              "legendFormat": "{{ "{{" }}method}} {{ "{{" }}code}}"
            }
          ],
          "fieldConfig": { "defaults": { "min": 0 }, "overrides": [] }
        },
        {
          "id": 16,
          "type": "timeseries",
          "title": "Memory",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 0, "y": 41, "w": 8, "h": 7 },
          "targets": [{ "refId": "A", "expr": "process_resident_memory_bytes{job=\"drover\"}", "legendFormat": "{{ "{{" }}pod}}" }],
          "fieldConfig": { "defaults": { "unit": "bytes", "min": 0 }, "overrides": [] }
        },
        {
          "id": 17,
          "type": "timeseries",
          "title": "CPU",
          "description": "CPU usage of each controller pod, in cores.",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 8, "y": 41, "w": 8, "h": 7 },
          "targets": [{ "refId": "A", "expr": "rate(process_cpu_seconds_total{job=\"drover\"}[$__rate_interval])", "legendFormat": "{{ "{{" }}pod}}" }],
          "fieldConfig": { "defaults": { "min": 0 }, "overrides": [] }
        },
        {
          "id": 18,
          "type": "timeseries",
          "title": "Watch, channel and webhook errors",
          "datasource": { "type": "prometheus", "uid": "${datasource}" },
          "gridPos": { "x": 16, "y": 41, "w": 8, "h": 7 },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (resource) (increase(drover_watch_restarts_total[$__rate_interval]))",
              "legendFormat": "watch restarted: {{ "{{" }}resource}}"
            },
            {
              "refId": "B",
              "expr": "sum by (result) (increase(drover_channel_polls_total{result!=\"resolved\"}[$__rate_interval]))",
              "legendFormat": "channel: {{ "{{" }}result}}"
            },
            {
              "refId": "C",
              "expr": "sum by (result) (increase(drover_notifications_total{result!=\"sent\"}[$__rate_interval]))",
              "legendFormat": "notification: {{ "{{" }}result}}"
            }
          ],
          "fieldConfig": { "defaults": { "min": 0 }, "overrides": [] }
        }
      ]
    }
{{- end }}
