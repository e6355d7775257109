/** The manifests of this checkout with a small bundle, and clusters that hold some objects. */
import { createHash } from 'node:crypto'
import { readInstallFlags } from '../../../../src/commands/install/flags.ts'
import type { Controller } from '../../../../src/commands/install/controllers.ts'
import { type InstallObject, installObjectPath } from '../../../../src/commands/install/manifest.ts'
import { exportedObjects } from '../../../../src/commands/install/propose.ts'
import type { Shipped } from '../../../../src/commands/install/shipped.ts'
import type { Survey } from '../../../../src/commands/install/survey.ts'
import { descriptionOf, packBundle } from '../../../../tools/install-files.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { root } from '../../../support/root.ts'

/** Does not compress, so it needs several ConfigMaps. */
export const CODE = createHash('shake256', { outputLength: 400_000 }).digest('base64')

export const shipped: Shipped = {
  ...descriptionOf(root),
  build: { version: '1.2.0', commit: { hash: 'aaaaaaaa', time: '2026-06-01T00:00:00Z' } },
  bundle: packBundle([{ path: '/any/main.js', contents: CODE }]),
}

export const requestOf = (flags = '') =>
  readInstallFlags(lineOf('install', flags.split(' ').filter(Boolean)))

export const exported = (flags = '', namespace = 'system-upgrade') =>
  exportedObjects(shipped, namespace, requestOf(flags))

export const find = <T = InstallObject>(
  objects: readonly InstallObject[],
  kind: string,
  name = 'drover',
) =>
  objects.find((object) => object.kind === kind && object.metadata.name === name) as T &
    InstallObject

export const surveyOf = (
  objects: readonly InstallObject[],
  controllers: readonly Partial<Controller>[] = [],
): Survey => ({
  registry: { is: 'Public' },
  namespace: 'system-upgrade',
  controllers: controllers.map((controller) => ({
    program: 'SUC',
    namespace: 'system-upgrade',
    name: 'system-upgrade-controller',
    replicas: 1,
    owner: undefined,
    revision: '1',
    template: undefined,
    ...controller,
  })),
  deployment: find(objects, 'Deployment'),
  live: (wanted) =>
    objects.find((object) => installObjectPath(object) === installObjectPath(wanted)),
})

export const deploymentsPath = (namespace = 'system-upgrade'): string =>
  `/apis/apps/v1/namespaces/${namespace}/deployments`

/** Only its image shows what it is. */
export const SUC_DEPLOYMENT = {
  metadata: { name: 'upgrader', namespace: 'system-upgrade' },
  spec: {
    template: { spec: { containers: [{ image: 'rancher/system-upgrade-controller:v0.20.1' }] } },
  },
}
