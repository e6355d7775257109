# Runs `drover channel`, which serves a ring of clusters as a release channel. See docs/fleets.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - channel.yaml
