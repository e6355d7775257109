# Turns on the `images` rule in ../channel/kustomization.yaml, which explains it.
images:
  - kind: ConfigMap
    path: data/droverChannelNodeLabel
