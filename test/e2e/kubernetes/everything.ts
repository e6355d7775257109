/** All objects in a cluster, and which of them are there because of Drover. */
import { expect } from '@jest/globals'
import type { JsonObject } from '../../../src/base/json.ts'
import { type Cluster, NAMESPACE } from './cluster.ts'

interface Found {
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
  }
  readonly spec?: JsonObject
}

/** Every object in the cluster, except Events, which expire. */
export async function everything(cluster: Cluster): Promise<readonly Found[]> {
  const kinds = (await cluster.kubectl('api-resources', '--verbs=list,get', '--output=name'))
    .trim()
    .split('\n')
  const wanted = kinds.filter((kind) => !/^events|^componentstatuses/.test(kind)).join(',')
  return (
    JSON.parse(await cluster.kubectl('get', wanted, '--all-namespaces', '--output=json')) as {
      items: Found[]
    }
  ).items
}

export const nameOf = ({ kind, metadata }: Found): string =>
  `${kind} ${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`

/**
 * Labels and annotations of Drover and SUC, and cordons, each with its object. The controller's own
 * pods have a label of SUC.
 */
export const marksOn = (objects: readonly Found[]): readonly string[] =>
  objects
    .filter((object) => !/^(?:Pod|ReplicaSet) system-upgrade\/drover-/.test(nameOf(object)))
    .flatMap((object) => [
      ...Object.keys({ ...object.metadata.labels, ...object.metadata.annotations })
        .filter((key) => /^(?:[\w.-]+\.)?(?:drover\.io|upgrade\.cattle\.io)\//.test(key))
        .map((key) => `${nameOf(object)} ${key}`),
      ...(object.kind === 'Node' && object.spec?.['unschedulable'] === true
        ? [`${nameOf(object)} is cordoned`]
        : []),
    ])
    .toSorted()

/** Waits until nothing else is in Drover's namespace, or has its name. */
export async function onlyLeft(cluster: Cluster, expected: readonly string[]): Promise<void> {
  let left: readonly string[] = []
  const ours = ({ kind, metadata }: Found): boolean =>
    kind !== 'APIService' &&
    (metadata.namespace === NAMESPACE ||
      /drover|system-upgrade|upgrade\.cattle/.test(metadata.name))
  const isLeft = async (): Promise<boolean> => {
    left = (await everything(cluster)).filter(ours).map(nameOf).toSorted()
    return left.join() === expected.toSorted().join()
  }
  await cluster
    .until('nothing else is left', isLeft, 60)
    .catch(() => expect(left).toEqual(expected.toSorted()))
}
