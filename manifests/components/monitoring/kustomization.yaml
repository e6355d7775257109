# Adds a PodMonitor, alerts and a Grafana dashboard. Requires the Prometheus Operator, for example
# from Rancher Monitoring. docs/reference/metrics.md explains what to adjust for your installation.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - pod-monitor.yaml
  - alerts.yaml
  - dashboard.yaml
