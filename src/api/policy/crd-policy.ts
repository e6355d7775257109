/**
 * The RolloutPolicy's CustomResourceDefinition. `node tools/write-manifests.js` writes
 * `crds/drover.io_rolloutpolicies.yaml` from it. The controller checks what a schema cannot, such
 * as time zones and cron expressions, and reports errors in the policy's status.
 */
import { integer, list, object, text } from '../schema/crd-parts.ts'
import { POLICY_SPEC } from './policy.ts'

const status = object('Most recently observed status of the policy. Written by the controller.', {
  observedGeneration: integer(
    "The policy's metadata.generation that this status is based on. -1 until the controller " +
      'has processed the policy.',
    'int64',
  ),
  plans: list('Names of the Plans that this policy currently applies to.', text()),
  conditions: list(
    'Conditions that report whether the policy is valid and can be applied.',
    object(
      '',
      {
        type: text(
          'Type of the condition. Ready is True if the policy is valid and does not conflict ' +
            'with another policy. Otherwise, Stalled is True.',
        ),
        status: text('Status of the condition: True or False.'),
        reason: text("Machine-readable reason for the condition's status, in CamelCase."),
        message: text('Human-readable details about the condition.'),
        lastTransitionTime: text("Time at which the condition's status last changed."),
      },
      { required: ['status', 'type'] },
    ),
    { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['type'] },
  ),
  notificationTest: object('Result of the most recent test notification.', {
    request: text('Value of the annotation drover.io/test-notification that requested the test.'),
    webhooks: list(
      'Result for each webhook.',
      object('', {
        field: text('Position of the webhook in the policy, such as spec.notify[0].'),
        format: text('Format in which the notification was sent.'),
        result: text(
          'Accepted, Refused or Failed. A real notification is retried only after Failed.',
        ),
        message: text('Why the notification was not accepted.'),
      }),
    ),
  }),
})

/** The controller applies it at startup. Plain JSON. */
export const policyCRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'rolloutpolicies.drover.io' },
  spec: {
    group: 'drover.io',
    names: {
      kind: 'RolloutPolicy',
      listKind: 'RolloutPolicyList',
      plural: 'rolloutpolicies',
      singular: 'rolloutpolicy',
    },
    scope: 'Namespaced',
    versions: [
      {
        name: 'v1alpha1',
        served: true,
        storage: true,
        subresources: { status: {} },
        additionalPrinterColumns: [
          { name: 'Plans', type: 'string', jsonPath: '.status.plans' },
          {
            name: 'Ready',
            type: 'string',
            jsonPath: ".status.conditions[?(@.type=='Ready')].status",
          },
          {
            name: 'Message',
            type: 'string',
            jsonPath: ".status.conditions[?(@.message!='')].message",
          },
        ],
        schema: {
          openAPIV3Schema: object(
            'A RolloutPolicy sets limits and checks for the rollout of Plans in its ' +
              'namespace, such as maintenance windows, canary waves and failure limits.',
            {
              apiVersion: text('API group and version of this object: drover.io/v1alpha1.'),
              kind: text('Kind of this object: RolloutPolicy.'),
              metadata: { type: 'object' },
              spec: POLICY_SPEC.schema,
              status: { ...status, default: { observedGeneration: -1 } },
            },
          ),
        },
      },
    ],
  },
} as const
