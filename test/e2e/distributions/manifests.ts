/** Drover's manifests with the setting that a scenario needs. */
import { readFileSync } from 'node:fs'
import { parseAllDocuments } from 'yaml'
import type { ConfigMap } from '../../../src/kube/objects/types.ts'
import type { Layout } from '../nodes/layout.ts'
import { manifestFile } from './prepared.ts'

export type Supervise = 'Auto' | 'Off'

export function manifestsWith(paths: Layout, supervise: Supervise): object {
  const items = parseAllDocuments(readFileSync(manifestFile(paths), 'utf8'))
    .map((document) => document.toJS() as ConfigMap)
    .map((object) =>
      object.metadata?.name === 'default-controller-env'
        ? { ...object, data: { ...object.data, DROVER_SUPERVISE: supervise } }
        : object,
    )
  return { apiVersion: 'v1', kind: 'List', items }
}
