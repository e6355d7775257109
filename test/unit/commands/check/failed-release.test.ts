import { expect, test } from '@jest/globals'
import { CHART, definition } from '../../../scenarios/commands/upgrade/crds-kit.ts'
import { checkOf, server } from './fixed-cluster.ts'

const crd = definition('VolumeSnapshot', 'snapshot.storage.k8s.io', ['v1'], CHART)

test.each([
  ['failed', ['error CrdsAtRisk', 'warning ChartFailed']],
  ['deployed', []],
])('a chart of CRDs whose Job is complete, and whose release is %s', async (status, expected) => {
  const job = {
    metadata: { name: `helm-install-${CHART}`, uid: 'job' },
    status: { conditions: [{ type: 'Complete', status: 'True' }] },
  }
  const { findings } = await checkOf(
    {
      '/nodes': [server('s1', { version: 'v1.35.5+rke2r1' })],
      '/helmcharts': [{ metadata: { name: CHART } }],
      '/kube-system/jobs': [job],
      '/kube-system/secrets': [{ metadata: { labels: { name: CHART, status, version: '2' } } }],
      [crd.metadata.name]: { status: 200, body: crd },
      '/volumesnapshots': [{ metadata: { name: 'nightly' } }],
    },
    { to: 'v1.35.6+rke2r1' },
  )
  const ofChart = findings.filter(({ object }) => object?.endsWith(CHART))
  expect(ofChart.map(({ severity, code }) => `${severity} ${code}`).toSorted()).toEqual(expected)
})
