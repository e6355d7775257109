{{- /* Written by tools/write-manifests.js from manifests/rbac-controller.yaml. */}}
# Exactly the permissions in src/controller/setup/permissions.ts that every
# cluster needs, and those for src/api/releases/known-crds.ts; a test compares them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [upgrade.cattle.io]
    resources: [plans]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch, patch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list, watch]
  # Draining: select pods like kubectl drain, evict them, or delete them for
  # Plans with disableEviction.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # The workloads that an upgrade may break. Some, such as Calico, are outside kube-system.
  - apiGroups: [apps]
    resources: [deployments, daemonsets, statefulsets]
    verbs: [list]
  # Used only with workloads: Protect, to pace evictions and to start replacements first.
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [patch]
  - apiGroups: [""]
    resources: [services]
    verbs: [list]
  # Used only if a RolloutPolicy sets drain.volumeDetachTimeout.
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments]
    verbs: [list]
  # Used only if a RolloutPolicy sets etcdSnapshot.
  - apiGroups: [k3s.cattle.io]
    resources: [etcdsnapshotfiles]
    verbs: [list]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # The controller restores its CRDs if SUC replaces them. It never creates them, because the
  # manifests include them.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [plans.upgrade.cattle.io, rolloutpolicies.drover.io]
    verbs: [get, patch]
  # To record the CRDs of the bundled charts before an upgrade, and to compare them later.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, list]
  # Used only before a step that changes bundled CRDs, to see whether Helm would delete objects.
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots, volumesnapshotcontents, volumesnapshotclasses]
    verbs: [list]
  - apiGroups: [groupsnapshot.storage.k8s.io]
    resources: [volumegroupsnapshots, volumegroupsnapshotcontents, volumegroupsnapshotclasses]
    verbs: [list]
  - apiGroups: [policy.networking.k8s.io]
    resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies]
    verbs: [list]
  - apiGroups: [crd.projectcalico.org]
    resources:
      - tiers
      - stagedglobalnetworkpolicies
      - stagedkubernetesnetworkpolicies
      - stagednetworkpolicies
      - bgpfilters
    verbs: [list]
  - apiGroups: [operator.tigera.io]
    resources: [gatewayapis, goldmanes, managementclusterconnections, whiskers, istios]
    verbs: [list]
  - apiGroups: [traefik.containo.us]
    resources:
      - ingressroutes
      - ingressroutetcps
      - ingressrouteudps
      - middlewares
      - middlewaretcps
      - serverstransports
      - tlsoptions
      - tlsstores
      - traefikservices
    verbs: [list]
  - apiGroups: [gateway.networking.k8s.io]
    resources:
      - gatewayclasses
      - gateways
      - httproutes
      - grpcroutes
      - referencegrants
      - backendtlspolicies
    verbs: [list]
  - apiGroups: [hub.traefik.io]
    resources:
      - accesscontrolpolicies
      - aiservices
      - apiaccesses
      - apibundles
      - apicatalogitems
      - apiplans
      - apiportals
      - apiratelimits
      - apis
      - apiversions
      - managedsubscriptions
      - apiauths
      - apiportalauths
      - managedapplications
      - contentitems
      - uplinks
    verbs: [list]
  - apiGroups: [traefik.io]
    resources:
      - ingressroutes
      - ingressroutetcps
      - ingressrouteudps
      - middlewares
      - middlewaretcps
      - serverstransports
      - tlsoptions
      - tlsstores
      - traefikservices
      - serverstransporttcps
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: {{ include "drover.namespace" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [upgrade.cattle.io]
    resources: [plans]
    verbs: [get, patch]
  - apiGroups: [upgrade.cattle.io]
    resources: [plans/status]
    verbs: [patch]
  - apiGroups: [drover.io]
    resources: [rolloutpolicies]
    verbs: [list, watch]
  - apiGroups: [drover.io]
    resources: [rolloutpolicies/status]
    verbs: [patch]
  # Pods that pull an image in advance, and dry runs of upgrade pods.
  - apiGroups: [""]
    resources: [pods]
    verbs: [create, watch]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [system-upgrade-controller]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: {{ include "drover.namespace" . }}
---
# Used only by `drover uninstall`, which runs with the controller's ServiceAccount and scales the
# controller to zero as its last step.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-uninstall
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [apps]
    resources: [deployments/scale]
    resourceNames: [drover]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-uninstall
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-uninstall
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: {{ include "drover.namespace" . }}
---
# The Leases that kubelets renew as node heartbeats.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover
  namespace: kube-node-lease
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover
  namespace: kube-node-lease
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: {{ include "drover.namespace" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover
  namespace: kube-system
  labels:
    app.kubernetes.io/name: drover
rules:
  # The etcd and API server pods on RKE2 servers.
  - apiGroups: [""]
    resources: [pods]
    verbs: [watch]
  # The charts that an upgrade may break.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list]
  # They show that an upgraded server has applied its manifests.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  # Used before a step that changes bundled CRDs, and to see that a release has changed no chart.
  - apiGroups: [helm.cattle.io]
    resources: [helmcharts, helmchartconfigs]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover
  namespace: kube-system
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: {{ include "drover.namespace" . }}
