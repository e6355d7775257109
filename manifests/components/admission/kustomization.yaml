# ValidatingAdmissionPolicies for restrictions that RBAC cannot express. Requires Kubernetes 1.30 or
# later. docs/security.md explains what each policy prevents.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - machines.yaml
  - operators.yaml
  - plan-images.yaml
