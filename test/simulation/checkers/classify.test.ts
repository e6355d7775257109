import { expect, test } from '@jest/globals'
import { installsKubernetes, isKubernetesUpgrade } from './classify.ts'

const UPSTREAM = 'rancher/rke2-upgrade'
const OWN = 'example.org/drover-k3s-upgrade:v1.33.4-k3s1'

test.each([
  [{ image: UPSTREAM }, true],
  [{ image: UPSTREAM, args: ['upgrade'] }, true],
  [{ image: UPSTREAM, command: ['/bin/upgrade.sh'], args: ['upgrade'] }, true],
  [{ image: OWN, command: ['node', '/drover/dist/main.js', 'payload', 'upgrade'] }, true],
  [{ image: UPSTREAM, args: ['prepare', 'server-plan'] }, false],
  [{ image: UPSTREAM, command: ['sh', '-c', 'upgrade'] }, false],
  [{ image: UPSTREAM, command: ['sh', '-c', '/bin/upgrade.sh upgrade'] }, false],
  [{ image: 'alpine' }, false],
])('%j installs Kubernetes: %s', (container, expected) => {
  expect(installsKubernetes(container)).toBe(expected)
})

test.each([
  ['v1.33.4-rke2r1', true],
  ['patch-day-12', false],
])(
  'a Plan with the upgrade image and version %s is a Kubernetes upgrade: %s',
  (latestVersion, expected) => {
    const plan = {
      metadata: { name: 'p', uid: 'p' },
      spec: { upgrade: { image: UPSTREAM } },
      status: { latestVersion },
    }
    expect(isKubernetesUpgrade(plan)).toBe(expected)
  },
)
