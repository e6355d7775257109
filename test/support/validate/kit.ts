/** Builds Plans and policies, and validates them as a file. */
import { parseManifests } from '../../../src/user-files/parse-manifests.ts'
import { validate } from '../../../src/commands/validate/validate.ts'

const NOW = Date.parse('2026-11-20T12:00:00Z')
export const VERSION = 'v1.33.4+rke2r1'
export const IMAGE = 'rancher/rke2-upgrade'

export const validateText = (text: string) =>
  validate(parseManifests([{ name: 'in.yaml', bytes: Buffer.from(text) }]), 'system-upgrade', NOW)

export const validateObjects = (...objects: readonly object[]) =>
  validateText(objects.map((object) => JSON.stringify(object)).join('\n---\n'))

export const plan = (spec: object = {}, name = 'all', metadata: object = {}) => ({
  apiVersion: 'upgrade.cattle.io/v1',
  kind: 'Plan',
  metadata: { name, ...metadata },
  spec: { concurrency: 1, nodeSelector: {}, version: VERSION, upgrade: { image: IMAGE }, ...spec },
})

export const policy = (spec: object, name = 'default', metadata: object = {}) => ({
  apiVersion: 'drover.io/v1alpha1',
  kind: 'RolloutPolicy',
  metadata: { name, ...metadata },
  spec,
})
