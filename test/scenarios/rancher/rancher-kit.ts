/** Reads Plans and `drover status` in Rancher's namespace. */
import type { JsonObject } from '../../../src/base/json.ts'
import { planView } from '../../../src/controller/watch/views.ts'
import { viewOf } from '../../../src/inspect/view/build-view.ts'
import { observedNode } from '../../../src/inspect/view/observed.ts'
import type { ViewWithVerdict } from '../../../src/inspect/view/outcome.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { RANCHER_NAMESPACE } from './rancher-model.ts'
import type { Story } from '../../support/controller/story.ts'

export const ENV = { SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: RANCHER_NAMESPACE }

export const stored = (s: Story, resource: string) =>
  s.sandbox.server.peekAll(resource) as unknown as JsonObject[]
const plansOf = (s: Story) => stored(s, 'plans').flatMap((raw) => planView(raw) ?? [])
export const conditionOf = (s: Story, plan: string, type: string) =>
  plansOf(s)
    .find(({ name }) => name === plan)
    ?.plan?.status.conditions.find((condition) => condition.type === type)
export const statusView = (s: Story): ViewWithVerdict =>
  viewOf({
    settings: settingsFor(ENV),
    plans: plansOf(s),
    nodes: stored(s, 'nodes').flatMap((raw) => observedNode(raw) ?? []),
    now: s.sandbox.clock.wall(),
  })
