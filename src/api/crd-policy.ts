/**
 * The RolloutPolicy's CustomResourceDefinition. `node tools/write-manifests.js` writes
 * `crds/drover.io_rolloutpolicies.yaml` from it. The controller checks what a schema cannot, such
 * as time zones and cron expressions, and reports errors in the policy's status.
 */
import { integer, list, object, text } from './crd-parts.ts'
import { SPEC } from './policy.ts'

const status = object('What the controller makes of it.', {
  observedGeneration: integer(
    'Generation of the spec that this status speaks of. -1: not looked at yet.',
    'int64',
  ),
  plans: list('The Plans that this policy governs.', text()),
  conditions: list(
    'What holds of the policy now.',
    object(
      '',
      {
        type: text(
          'Ready: it can be read and stands in nobody’s way. Stalled, with status True, if it is not.',
        ),
        status: text('True or False.'),
        reason: text('One word for machines.'),
        message: text('A sentence for people.'),
        lastTransitionTime: text('When its status last changed.'),
      },
      { required: ['status', 'type'] },
    ),
    { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['type'] },
  ),
})

/** The controller applies it at start. Plain JSON. */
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
          openAPIV3Schema: object('How carefully Plans are rolled out.', {
            apiVersion: text('Version of this schema.'),
            kind: text('RolloutPolicy.'),
            metadata: { type: 'object' },
            spec: SPEC.schema,
            status: { ...status, default: { observedGeneration: -1 } },
          }),
        },
      },
    ],
  },
} as const
