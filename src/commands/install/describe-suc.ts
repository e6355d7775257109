/** What `drover install` says about SUC before it asks. */
import { LABEL_CONTROLLER } from '../../api/names.ts'
import type { Controller } from './controllers.ts'
import { type CarryOver, type SucSettings, settingOfSuc } from './from-suc.ts'
import { SETTINGS_CONFIG_MAP, SUC_NAME } from './manifest.ts'
import type { InstallProposal } from './propose.ts'
import { isSucRunning, type Survey } from './survey.ts'

const OLD_IMAGE = `An image that is older than this command may not wait for ${SUC_NAME} to stop. For such an image, scale it to 0 first.`

export function aboutSuc(survey: Survey, { carryOver, runtime }: InstallProposal): string[] {
  const running = survey.controllers.filter(
    ({ program, replicas }) => program === 'SUC' && replicas > 0,
  )
  return [
    ...running.flatMap((suc) =>
      suc.namespace === survey.namespace
        ? aboutReplacement(suc, survey)
        : `${SUC_NAME} keeps running in namespace ${suc.namespace}, with the Plans there. To replace it instead, add -n ${suc.namespace}.`,
    ),
    ...(isSucRunning(survey) && runtime.bundle === undefined ? [OLD_IMAGE] : []),
    ...aboutSettings(carryOver),
  ]
}

function aboutReplacement(suc: Controller, survey: Survey): string[] {
  const { name, template } = suc
  const controllerName =
    settingOfSuc(suc, 'name', survey) ?? template?.metadata?.labels?.[LABEL_CONTROLLER] ?? SUC_NAME
  return [
    `Drover replaces ${SUC_NAME}. Once a pod of Drover is Ready, Deployment ${name} is scaled to 0. Its Plans stay, and no upgrade is repeated.`,
    controllerName === SUC_NAME
      ? 'An upgrade that it has started on a node continues, without automatic rollback.'
      : `Drover does not adopt the Jobs of a controller called ${controllerName}, but waits for them to end.`,
  ]
}

/** Values are left out, because a proxy's URL may have a password. */
function aboutSettings(carryOver: CarryOver): string[] {
  if (carryOver.is !== 'Copied') return []
  const { settings, left } = carryOver
  const sentence = (start: string, items: readonly string[]): string[] =>
    items.length === 0 ? [] : [`${start}: ${items.join(', ')}.`]
  return [
    ...sentence(`Drover gets these variables and read-only mounts from ${SUC_NAME}`, [
      ...settings.env.map(({ name }) => name),
      ...settings.mounts.map(({ mountPath }) => mountPath),
    ]),
    ...sentence(
      `Drover reads these too, so keep them when you delete ${SUC_NAME}`,
      referencesOf(settings),
    ),
    ...sentence(`These settings of ${SUC_NAME} are not carried over`, left),
  ]
}

function referencesOf({ env, envFrom, volumes }: SucSettings): string[] {
  const projections = volumes.flatMap(({ projected }) => projected?.sources ?? [])
  const configMaps = [
    ...envFrom.map(({ configMapRef }) => configMapRef?.name),
    ...env.map(({ valueFrom }) => valueFrom?.configMapKeyRef?.name),
    ...[...volumes, ...projections].map(({ configMap }) => configMap?.name),
  ].filter((name) => name !== SETTINGS_CONFIG_MAP)
  const secrets = [
    ...envFrom.map(({ secretRef }) => secretRef?.name),
    ...env.map(({ valueFrom }) => valueFrom?.secretKeyRef?.name),
    ...volumes.map(({ secret }) => secret?.secretName),
    ...projections.map(({ secret }) => secret?.name),
  ]
  const named = (kind: string, names: readonly (string | undefined)[]): string[] =>
    [...new Set(names)].flatMap((name) => (name === undefined ? [] : `${kind} ${name}`))
  return [...named('ConfigMap', configMaps), ...named('Secret', secrets)]
}
