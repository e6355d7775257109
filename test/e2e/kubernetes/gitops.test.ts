/**
 * What GitOps tools make of Plans and RolloutPolicies in every state, by the tools' own libraries.
 */
import { spawnSync } from 'node:child_process'
import { expect } from '@jest/globals'
import type { JsonObject } from '../../../src/base/json.ts'
import { objectsIn, read, snippets } from '../../support/docs/snippets.ts'
import { reach, type Said, STATES } from '../../support/gitops-states.ts'
import { gitopsBinary } from './binary.ts'
import { testNeeding } from './needs.ts'

const blocks = snippets('docs/reference/gitops.md', read('docs/reference/gitops.md')).map(
  ({ text }) => text,
)
const kustomization = blocks.find((text) => text.includes('kind: Kustomization'))
const wholeUpgrade = blocks.find((text) => text.includes('healthCheckExprs:'))

interface Answer {
  readonly kstatus: string
  readonly flux: string
  readonly kustomizations: readonly string[]
  readonly fleet: string
  readonly argo: { readonly status: string; readonly message: string }
}

function ask(question: object): readonly Answer[] {
  const { stdout, stderr, status } = spawnSync(gitopsBinary(), {
    input: JSON.stringify(question),
    encoding: 'utf8',
  })
  if (status !== 0) throw new Error(`${gitopsBinary()} ended with ${status}: ${stderr}`)
  return JSON.parse(stdout) as readonly Answer[]
}

const isTrue = (object: JsonObject, type: string): boolean =>
  ((object['status'] as { conditions?: { type: string; status: string }[] }).conditions ?? []).some(
    (condition) => condition.type === type && condition.status === 'True',
  )

testNeeding('go')(
  'Flux, Fleet and Argo CD say of each state what the documentation says',
  async () => {
    const states: { readonly name: string; readonly said: Said; readonly object: JsonObject }[] = []
    for (const [name, state] of Object.entries(STATES))
      states.push({ name, said: state.said, object: await reach(state) })
    const [config] = objectsIn('examples/argocd-cm.yaml', read('examples/argocd-cm.yaml'))
    const kustomizations = [kustomization, `${kustomization}\n${wholeUpgrade}`]
    const answers = ask({
      objects: states.map(({ object }) => object),
      argocd: config?.['data'],
      kustomizations,
    })
    const seen = states.map(({ name, object }, index) => {
      const { kstatus, flux, kustomizations: by, fleet, argo } = answers[index] as Answer
      return {
        name,
        kstatus,
        flux,
        by,
        fleet,
        argo: argo.status,
        explained: isTrue(object, 'Ready') || argo.message !== '',
      }
    })
    expect(seen).toEqual(
      states.map(({ name, object, said }) => {
        // Unless Flux is told to wait for the whole upgrade.
        const isWaiting =
          object['kind'] === 'Plan' && said.kstatus === 'Current' && !isTrue(object, 'Complete')
        const { kstatus, fleet, argo } = said
        return {
          name,
          kstatus,
          flux: kstatus,
          by: [kstatus, isWaiting ? 'InProgress' : kstatus],
          fleet,
          argo,
          explained: true,
        }
      }),
    )
  },
  120_000,
)
