# Lets the controller acquire kured's lock, for RolloutPolicies that set coordinate.kured.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
