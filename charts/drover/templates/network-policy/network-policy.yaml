{{- /* Written by tools/write-manifests.js from manifests/components/network-policy/network-policy.yaml. */}}
{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: drover
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: drover
  policyTypes: [Ingress, Egress]
  ingress:
    # Metrics. The kubelet's probes come from the node itself, which is always allowed.
    - from:
        - namespaceSelector:
            matchExpressions:
              - { key: kubernetes.io/metadata.name, operator: In, values: [cattle-monitoring-system, monitoring] }
      ports:
        - { protocol: TCP, port: 8080 }
  egress:
    # The API server: 6443 on its node, 443 on its Service. Release channels, webhooks and
    # Prometheus over HTTPS also use 443. A NetworkPolicy cannot match host names; to restrict the
    # destinations, add `to` with an ipBlock.
    - ports:
        - { protocol: TCP, port: 6443 }
        - { protocol: TCP, port: 443 }
    # DNS. RKE2's node-local cache listens on a node address, so the destination is not restricted.
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
{{- end }}
