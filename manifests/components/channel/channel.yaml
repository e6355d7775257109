# The channel is reachable from other clusters, so it shares nothing with the controller. It has
# its own ServiceAccount, which may only list Plans, and none of the labels of the controller's pods.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: drover-channel
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-channel
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [upgrade.cattle.io]
    resources: [plans]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-channel
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-channel
subjects:
  - kind: ServiceAccount
    name: drover-channel
    namespace: system-upgrade
---
apiVersion: v1
kind: Service
metadata:
  name: drover-channel
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
spec:
  selector:
    app.kubernetes.io/name: drover-channel
  ports:
    - { name: channel, port: 80, targetPort: channel }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: drover-channel
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: drover-channel
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover-channel
    spec:
      serviceAccountName: drover-channel
      affinity:
        # Like the controller: root on a worker could read the ring's tokens, and choose the
        # version for all later rings by responding in the channel's place.
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - { key: kubernetes.io/os, operator: In, values: [linux] }
                  - { key: node-role.kubernetes.io/control-plane, operator: Exists }
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: drover-channel
      # A cordon is not tolerated, because drains evict these pods, unlike the controller's.
      tolerations:
        - { key: CriticalAddonsOnly, operator: Exists }
        - { key: node-role.kubernetes.io/control-plane, operator: Exists }
        - { key: node-role.kubernetes.io/etcd, operator: Exists }
        - { key: node-role.kubernetes.io/master, operator: Exists }
        - { key: node-role.kubernetes.io/controlplane, operator: Exists }
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: channel
          image: drover:0.1.0
          imagePullPolicy: IfNotPresent
          # The image's flags suit the controller. With them, a request takes three times as long.
          command:
            - /nodejs/bin/node
            - --max-semi-space-size=2
            - --no-parallel-scavenge
            - --max-old-space-size=256
            - /drover/dist/main.js
          args:
            - channel
            - --listen=:8080
            - --metrics-address=:8081
            # The ring is this cluster. To read other clusters, replace the next line with:
            # --kubeconfig=/etc/drover-ring/kubeconfig and --context=*
            - --namespace=system-upgrade
          ports:
            - { name: channel, containerPort: 8080 }
            - { name: metrics, containerPort: 8081 }
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 20m
              memory: 96Mi
            limits:
              memory: 384Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: ring, mountPath: /etc/drover-ring, readOnly: true }
      volumes:
        - name: ring
          secret: { secretName: drover-ring, optional: true }
