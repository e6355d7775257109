import type { ApplyObject } from '../../src/sandbox/standard-cluster.ts'

export const BATCH = 'registry.example.org/batch'

/** Labels of every pod of a batch Job. */
export const BATCH_LABELS = { batch: 'true' }

/**
 * Runs eight pods at a time. Each completes within minutes, and new ones follow for about as long
 * as the scenario's faults last.
 */
export function batchJob(name: string): ApplyObject {
  const object = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, namespace: 'default' },
    spec: {
      parallelism: 8,
      completions: 64,
      backoffLimit: 1000,
      template: {
        metadata: { labels: BATCH_LABELS },
        spec: {
          restartPolicy: 'Never',
          terminationGracePeriodSeconds: 5,
          containers: [{ name: 'batch', image: `${BATCH}:1` }],
        },
      },
    },
  }
  return object
}
