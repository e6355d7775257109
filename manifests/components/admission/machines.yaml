# Root on a node can use the credentials of its kubelet, and those of the user that all nodes share:
# system:rke2-controller or system:k3s-controller.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-machines
  labels:
    app.kubernetes.io/name: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [nodes, nodes/status]
  matchConditions:
    - name: a-machine
      expression: "'system:nodes' in request.userInfo.groups || request.userInfo.username == 'system:k3s-controller'"
  variables:
    - name: old
      expression: "request.operation == 'CREATE' ? {} : oldObject.metadata"
    # Annotations and labels, each as a pair of new and old values.
    - name: changes
      expression: >-
        [
          [object.metadata.?annotations.orValue({}), variables.old.?annotations.orValue({})],
          [object.metadata.?labels.orValue({}), variables.old.?labels.orValue({})]
        ]
    - name: hostname
      expression: object.metadata.?labels[?'kubernetes.io/hostname'].orValue(object.metadata.name)
  validations:
    - expression: >-
        variables.changes.all(c,
          c[0].all(key, !key.startsWith('drover.io/') || c[1][?key] == optional.of(c[0][key])) &&
          c[1].all(key, !key.startsWith('drover.io/') || key in c[0]))
      message: node credentials cannot be used to change drover.io/ annotations or labels on Nodes
    # Plans name nodes by this label, in `status.applying` and often in their nodeSelector.
    - expression: >-
        variables.hostname == object.metadata.name || variables.hostname == variables.old.?labels[?'kubernetes.io/hostname'].orValue('')
      message: node credentials cannot be used to set a custom kubernetes.io/hostname label; set it as a cluster administrator
    # K3s lets its shared user update the status of every Node, which can also change labels. It
    # needs this only for flannel's annotations.
    - expression: request.userInfo.username != 'system:k3s-controller' || variables.changes[1][0] == variables.changes[1][1]
      message: the shared user system:k3s-controller cannot change Node labels
    # A server's arguments and addresses end up in the restore commands. See Run in K3s's
    # pkg/agent/flannel/setup.go, and AcquireLease in flannel's pkg/subnet/kube/kube.go.
    - expression: >-
        request.userInfo.username != 'system:k3s-controller' || (
          request.operation == 'UPDATE' &&
          object.?spec == oldObject.?spec &&
          object.?status == oldObject.?status &&
          object.metadata.?finalizers == oldObject.metadata.?finalizers &&
          object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
          variables.changes[0].all(annotations, annotations.all(key,
            key.startsWith('flannel.alpha.coreos.com/') ||
            variables.changes[0][0][?key] == variables.changes[0][1][?key])))
      message: the shared user system:k3s-controller can change only flannel's annotations on Nodes
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-machines
  labels:
    app.kubernetes.io/name: drover
spec:
  policyName: drover-machines
  validationActions: [Deny]
---
# RKE2 lets its shared user request a token for any ServiceAccount, including the controller's. It
# needs this only for networking on Windows nodes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-machine-tokens
  labels:
    app.kubernetes.io/name: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [serviceaccounts/token]
  matchConditions:
    - name: a-machine
      expression: request.userInfo.username == 'system:rke2-controller'
  validations:
    - expression: request.namespace + '/' + request.name in ['calico-system/calico-node', 'kube-system/flannel']
      message: the shared user system:rke2-controller can request tokens only for the ServiceAccounts calico-system/calico-node and kube-system/flannel
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-machine-tokens
  labels:
    app.kubernetes.io/name: drover
spec:
  policyName: drover-machine-tokens
  validationActions: [Deny]
