/** Reads from the Plans which revisions the controller has replaced, because they had no image. */
import { ANNOTATION_PLAN_STATE } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { lowerRevisions, revisionWithImage } from '../../api/releases/revisions.ts'
import type { Version } from '../../api/releases/version.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import { pathOf } from '../../api/state/upgrade-path.ts'
import type { Target } from '../planning/target.ts'

/** The lower revision that the Plan installs in place of its version. */
function replacementIn(plan: Plan): Version | undefined {
  const target = pathOf(plan)?.target
  if (target?.revision !== 'OrLower' || !plan.spec.version) return undefined
  return lowerRevisions(target.version, []).find(({ text }) =>
    isSameVersion(text, plan.status.latestVersion),
  )
}

export function withReplacement(target: Target, plans: readonly Plan[]): Target {
  const [version = target.version] = plans.flatMap((plan) => replacementIn(plan) ?? [])
  return { ...target, version }
}

function withoutImageIn({ metadata }: Plan): readonly string[] {
  const state = parsePlanState(metadata.annotations[ANNOTATION_PLAN_STATE])
  return (state.is === 'Ok' && state.value?.withoutImage) || []
}

/** As sentences without final periods. */
export function replacementsText(plans: readonly Plan[]): string[] {
  const [plan] = plans
  const path = plan && pathOf(plan)
  if (plan === undefined || path === undefined) return []
  const facts = { withoutImage: new Set(plans.flatMap(withoutImageIn)), running: [] }
  const note = (chosen: Version, taken: Version = chosen): string[] =>
    taken === chosen
      ? []
      : [`the registry had no upgrade image for ${chosen.text}, so Drover took ${taken.text}`]
  const retry = `To try it again, run this command with --to ${path.target.version.text}`
  return [
    ...path.steps
      .filter(({ revision }) => revision === 'OrLower')
      .flatMap(({ version }) => note(version, revisionWithImage(version, facts))),
    ...note(path.target.version, replacementIn(plan)).map((text) => `${text}. ${retry}`),
  ]
}
