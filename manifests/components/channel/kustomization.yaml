# Runs `drover channel`, which serves a ring of clusters as a release channel. See docs/fleets.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - channel.yaml

# The rest lets `any-node` work when it is listed before this component, where its patch cannot
# reach. Copying the controller's affinity would fail where the channel is built alone.
#
# A ConfigMap, which is not part of the output, holds the label that the channel's nodes must have.
# The `images` rule changes it to a label that all nodes have, but only if `any-node` has declared
# that field to be an image.
configMapGenerator:
  - name: drover-channel-placement
    literals: [droverChannelNodeLabel=node-role.kubernetes.io/control-plane]
    options:
      annotations: { config.kubernetes.io/local-config: 'true' }
images:
  - { name: node-role.kubernetes.io/control-plane, newName: kubernetes.io/os }
replacements:
  - source: { name: drover-channel-placement, fieldPath: data.droverChannelNodeLabel }
    targets:
      - select: { kind: Deployment, name: drover-channel }
        fieldPaths:
          - spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms.0.matchExpressions.1.key
