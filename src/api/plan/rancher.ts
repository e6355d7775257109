/** Recognizes the Plans with which Rancher installs its system agent on each node. */
import { OBJECTSET } from '../names.ts'
import type { Plan } from './plan.ts'

/**
 * Rancher writes one for Linux and one for Windows, whether or not the cluster has such nodes. They
 * lack the label `rancher-managed`, so its next cluster upgrade disables them like any other Plan.
 * An operator has made no mistake if they select no nodes. Source: rancher/rancher,
 * pkg/controllers/management/systemagent/controller.go.
 */
export const isSystemAgentPlan = ({ metadata }: Plan): boolean =>
  metadata.annotations[`${OBJECTSET}/id`] === 'managed-system-agent'
