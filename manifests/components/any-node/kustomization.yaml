# Lets the controller and the channel run on any Linux node. Use this only if no node has the label
# node-role.kubernetes.io/control-plane, as with K3s servers that run with --disable-agent. If your
# servers have the label but also a custom taint, add a toleration to the Deployment instead.
#
# Keep other workloads off the controller's node: root on that node can read the controller's token,
# which grants root access to every node.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
# The patches change only what comes before this component. This is for a `channel` after it.
configurations:
  - later-channel.yml
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: drover
        namespace: system-upgrade
      spec:
        template:
          spec:
            affinity:
              nodeAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                  nodeSelectorTerms:
                    - matchExpressions:
                        - { key: kubernetes.io/os, operator: In, values: [linux] }
  - target: { kind: Deployment, name: drover-channel }
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: drover-channel
        namespace: system-upgrade
      spec:
        template:
          spec:
            affinity:
              nodeAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                  nodeSelectorTerms:
                    - matchExpressions:
                        - { key: kubernetes.io/os, operator: In, values: [linux] }
