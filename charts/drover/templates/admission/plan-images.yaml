{{- /* Written by tools/write-manifests.js from manifests/components/admission/plan-images.yaml. */}}
{{- if (.Values.admission).enabled }}
# Plans can run only the upgrade images listed here, and only with their
# standard commands, or `drover restart`. Existing Plans keep running.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-plan-images
  labels:
    app.kubernetes.io/name: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [upgrade.cattle.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [plans]
  matchConditions:
    # Names of Plans that may run any program as root. For example: ["os-patch", "reboot"]
    - name: no-exception
      expression: >-
        !(object.metadata.name in {{ .Values.admission.exceptions | toJson }})
    - name: the-spec-changes
      expression: request.operation == 'CREATE' || object.spec != oldObject.spec
  variables:
    # Allowed upgrade images, without tag or digest. Add the ones from your own registry.
    - name: images
      expression: |
        {{- .Values.admission.images | toPrettyJson | nindent 8 }}
    - name: containers
      expression: "[object.spec.upgrade] + (has(object.spec.prepare) ? [object.spec.prepare] : [])"
    - name: restart
      expression: object.metadata.name == 'drover-restart' || object.spec.upgrade.image == 'drover.invalid/restart'
  validations:
    # For exactly this image, Drover runs its own payload. Any other controller would ask the nodes'
    # mirrors for the image, so the selector must match no node. The variables are those that
    # `drover restart` copies from the upgrade Plans.
    - expression: >-
        !variables.restart || (
          object.spec.upgrade.image == 'drover.invalid/restart' &&
          !has(object.spec.prepare) && !has(object.spec.upgrade.args) &&
          ['Exists', 'DoesNotExist'].all(operator,
            object.spec.?nodeSelector.?matchExpressions.orValue([]).exists(e,
              e.key == 'drover.io/restart' && e.operator == operator)) &&
          object.spec.upgrade.?envs.orValue([]).all(e, !has(e.valueFrom) &&
            e.name.matches('^DROVER_PAYLOAD_(TIMEOUT|MAX_WAIT|STABLE|MAX_CRASHES|UNIT)$')))
      message: >-
        a restart must have the image and nodeSelector that `drover restart` writes, no prepare or
        args, and in envs only plain values for the payload's time limits and unit
    - expression: >-
        variables.restart || variables.containers.all(c, variables.images.exists(image,
          c.image.startsWith(image) && c.image.substring(image.size()).matches('^(:[A-Za-z0-9_.-]+)?(@sha256:[0-9a-f]{64})?$')))
      message: >-
        the Plan's image is not allowed; add the image to this admission policy, or add the Plan to
        the policy's exceptions (see docs/security.md)
    # Any of these fields can make an allowed image run an arbitrary program. The upstream images
    # execute their arguments.
    - expression: >-
        !has(object.spec.secrets) && variables.containers.all(c,
          !has(c.command) && (variables.restart || !has(c.envs)) && !has(c.envFrom) && !has(c.volumes) &&
          (!has(c.args) || c.args in [['upgrade'], ['prepare']] ||
            (c.args.size() == 2 && c.args[0] == 'prepare' && c.args[1].matches('^[a-z0-9][a-z0-9.-]*$'))))
      message: >-
        command, envs, envFrom, volumes and secrets are not allowed, and args must be `upgrade`,
        `prepare` or `prepare PLAN`; remove them, or add the Plan to this admission policy's
        exceptions (see docs/security.md)
    - expression: object.spec.?serviceAccountName.orValue('default') in ['default', 'system-upgrade']
      message: serviceAccountName must be system-upgrade, because the account's token is readable on the upgraded nodes
    - expression: object.spec.?channel.orValue('https://').startsWith('https://')
      message: channel must start with https://, because an attacker could change the version in an unencrypted response
    - expression: "!object.spec.?postCompleteLabels.orValue({}).exists(key, key.contains('kubernetes.io/'))"
      message: postCompleteLabels must not contain kubernetes.io/ labels, because they affect which pods are scheduled on a node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-plan-images
  labels:
    app.kubernetes.io/name: drover
spec:
  policyName: drover-plan-images
  validationActions: [Deny]
  # Drover acts only on Plans of its own namespace.
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ include "drover.namespace" . }}
{{- end }}
