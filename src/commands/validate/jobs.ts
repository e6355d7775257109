/** Finds values that a Plan may have, but that make the upgrade of each node fail. */
import type { Plan } from '../../api/plan/plan.ts'
import { type Fault, faultAt, useValue } from '../../api/schema/fault.ts'
import { suggestChoice } from '../../api/schema/suggest.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { validateLabelKey, validateLabelValue } from '../../kube/objects/label-validation.ts'
import { drainTimeoutMs } from '../../suc/drain.ts'
import { doneLabels } from '../../suc/labels.ts'
import { isPlaceholder, type ValidationFinding, withCode } from './finding.ts'

export const jobProblems = (plan: Plan): readonly ValidationFinding[] => [
  ...withCode('InvalidJob', [...imageFaults(plan), ...tolerationFaults(plan), ...modeFaults(plan)]),
  ...withCode('InvalidLabel', labelFaults(plan)),
  ...withCode('DrainTimeoutTooShort', timeoutFaults(plan)),
]

function imageFaults({ spec }: Plan): readonly Fault[] {
  return (['prepare', 'upgrade'] as const).flatMap((container) => {
    const image = spec[container]?.image
    if (image === undefined || isPlaceholder(image) || parseImage(image) !== undefined) return []
    const guess = image
      .trim()
      .replace(/^\w+:\/\//, '')
      .replaceAll('+', '-')
    const fix = useValue(
      [guess, guess.toLowerCase()].find((candidate) => parseImage(candidate) !== undefined),
    )
    return [faultAt(['spec', container, 'image'], 'is not a valid image reference', fix)]
  })
}

/** As `ValidateTolerations` of Kubernetes checks a pod. Lt and Gt need a feature gate. */
const TOLERATION_CHOICES = {
  operator: ['Equal', 'Exists', 'Lt', 'Gt'],
  effect: ['NoSchedule', 'PreferNoSchedule', 'NoExecute'],
}

function tolerationFaults({ spec: { tolerations = [] } }: Plan): readonly Fault[] {
  return tolerations.flatMap((toleration, index) => {
    const fault = (field: string, fix: string | undefined): readonly Fault[] => [
      faultAt(['spec', 'tolerations', index, field], 'would make the upgrade Job invalid', fix),
    ]
    const misspelled = (['operator', 'effect'] as const).flatMap((field) => {
      const [value, choices] = [toleration[field], TOLERATION_CHOICES[field]]
      if (value === undefined || choices.includes(value)) return []
      return fault(
        field,
        useValue(suggestChoice(value, choices)) ?? `Use one of ${choices.join(', ')}`,
      )
    })
    const { key, operator, value } = toleration
    if (misspelled.length > 0) return misspelled
    if (operator !== 'Exists')
      return key === undefined ? fault('operator', 'Use Exists, or set a key') : []
    return value === undefined ? [] : fault('value', 'Remove it, or use the operator Equal')
  })
}

/** `644` without its leading zero is decimal. */
function modeFaults({ spec: { secrets = [] } }: Plan): readonly Fault[] {
  return secrets.flatMap(({ defaultMode: mode = 0 }, index) => {
    if (mode >= 0 && mode <= 0o777) return []
    const fix = /^[0-7]{3}$/.test(String(mode)) ? `Use 0${mode}` : undefined
    return [
      faultAt(['spec', 'secrets', index, 'defaultMode'], 'must be at most 0777, in octal', fix),
    ]
  })
}

function labelFaults(plan: Plan): readonly Fault[] {
  const expanded = doneLabels(plan, 'version', 'hash')
  return Object.keys(plan.spec.postCompleteLabels ?? {}).flatMap((key) => {
    const value = expanded[key] ?? ''
    const [error] = [...validateLabelKey(key), ...validateLabelValue(value)]
    return error === undefined || isPlaceholder(value)
      ? []
      : [faultAt(['spec', 'postCompleteLabels', key], `is not a valid node label: ${error}`)]
  })
}

function timeoutFaults({ spec: { drain = {} } }: Plan): readonly Fault[] {
  const [timeout, text] = [drainTimeoutMs(drain), String(drain.timeout)]
  if (timeout.is === 'Failed' || (timeout.ms ?? 1000) >= 1000 || !/^\d+$/.test(text)) return []
  const problem = `a number without a unit is in nanoseconds, so every drain times out at once`
  return [faultAt(['spec', 'drain', 'timeout'], problem, `For seconds, use "${text}s"`)]
}
