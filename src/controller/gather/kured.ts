/** Reads and writes kured's lock, an annotation on kured's DaemonSet. */
import { ANNOTATION_KURED, FIELD_MANAGER } from '../../api/names.ts'
import type { Settings } from '../../base/settings.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { DaemonSet } from '../../kube/objects/types.ts'
import type { KuredView } from '../../rollout/reconcile/questions.ts'
import type { Reader, Sources } from './reader.ts'

type Address = Settings['kured']

const pathOf = ({ namespace, name }: Address): string =>
  `/apis/apps/v1/namespaces/${namespace}/daemonsets/${name}`

export const kuredReader = ({ client, settings }: Sources): Reader<'kured'> => ({
  read: () => readKured(client, settings.kured),
})

/** Returns null when kured's DaemonSet does not exist. */
export async function readKured(client: Client, kured: Address): Promise<KuredView | null> {
  try {
    return viewOf(await client.get<DaemonSet>(pathOf(kured)))
  } catch (error) {
    if (isNotFound(error)) return null
    throw error
  }
}

/** Fails with a conflict when the DaemonSet has changed since it was read. */
export async function writeKured(
  client: Client,
  kured: Address,
  {
    uid,
    resourceVersion,
    value,
  }: { readonly uid: string; readonly resourceVersion: string; readonly value: string | null },
  timeoutMs: number,
): Promise<KuredView> {
  const patch = { metadata: { uid, resourceVersion, annotations: { [ANNOTATION_KURED]: value } } }
  return viewOf(
    await client.mergePatch<DaemonSet>(pathOf(kured), patch, {
      fieldManager: FIELD_MANAGER,
      timeoutMs,
    }),
  )
}

function viewOf({ metadata, spec }: DaemonSet): KuredView {
  return {
    uid: metadata?.uid ?? '',
    resourceVersion: metadata?.resourceVersion ?? '',
    lock: metadata?.annotations?.[ANNOTATION_KURED],
    owners: ownersOf(
      spec?.template.spec?.containers.flatMap(({ command, args, env }) => [
        ...(command ?? []),
        ...(args ?? []),
        ...(env ?? []).map(({ name, value }) =>
          name === 'KURED_CONCURRENCY' ? `--concurrency=${value ?? ''}` : '',
        ),
      ]) ?? [],
    ),
  }
}

/** Returns the value of kured's flag `--concurrency`; 1 without it. */
function ownersOf(args: readonly string[]): number {
  for (const [index, arg] of args.entries()) {
    const text =
      /^--?concurrency=(.*)$/.exec(arg)?.[1] ??
      (/^--?concurrency$/.test(arg) ? args[index + 1] : undefined)
    if (text !== undefined && /^[1-9][0-9]{0,4}$/.test(text)) return Number(text)
  }
  return 1
}
