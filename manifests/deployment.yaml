apiVersion: apps/v1
kind: Deployment
metadata:
  name: drover
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
spec:
  # One replica is the leader. The other takes over when the leader's node is upgraded.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: drover
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover
        # Drover and SUC skip pods with this label when they drain a node. The value is
        # the controller's name, and the name of the Lease that Drover shares with SUC.
        upgrade.cattle.io/controller: system-upgrade-controller
    spec:
      serviceAccountName: drover
      priorityClassName: system-cluster-critical
      # Time to release the Lease.
      terminationGracePeriodSeconds: 30
      affinity:
        # Run only on control-plane nodes: the controller's token grants root access to every node,
        # and root on a worker can read the tokens of all pods there. With a single server, both
        # replicas run on it. Clusters without control-plane nodes need components/any-node.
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
                    app.kubernetes.io/name: drover
      # The controller must run even when every node is cordoned or not ready,
      # because it has to repair that state.
      # Disk, memory and PID pressure are deliberately not tolerated: the pod
      # would be evicted repeatedly.
      tolerations:
        - { key: CriticalAddonsOnly, operator: Exists }
        - { key: node-role.kubernetes.io/control-plane, operator: Exists }
        - { key: node-role.kubernetes.io/etcd, operator: Exists }
        - { key: node-role.kubernetes.io/master, operator: Exists }
        - { key: node-role.kubernetes.io/controlplane, operator: Exists }
        - { key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule }
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoSchedule }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoSchedule }
        # Stay on a node that restarts, but leave one that does not come back.
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 120 }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 120 }
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: drover
          image: drover:0.1.0
          imagePullPolicy: IfNotPresent
          envFrom:
            - configMapRef:
                name: default-controller-env
          env:
            - name: SYSTEM_UPGRADE_CONTROLLER_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['upgrade.cattle.io/controller']
            - name: SYSTEM_UPGRADE_CONTROLLER_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: SYSTEM_UPGRADE_CONTROLLER_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
          ports:
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 384Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
