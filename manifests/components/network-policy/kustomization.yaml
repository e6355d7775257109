# Limits the traffic of the controller's pods. Upgrade pods use the host network, where
# NetworkPolicies do not apply.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policy.yaml
