/** Reads what a cluster already has of Drover, and of other upgrade controllers. */
import type { Client } from '../../kube/client/client.ts'
import type { ClusterRegistry } from '../../operate/planning/cluster-registry.ts'
import { splitBundle } from './bundles.ts'
import { type Controller, readControllers } from './controllers.ts'
import { DEPLOYMENT, type InstallObject, installObjectPath, unlessMissing } from './manifest.ts'
import { objectsOf } from './objects.ts'
import { readClusterRegistry } from './registry.ts'
import { PARTS, type Shipped } from './shipped.ts'

export interface Survey {
  readonly namespace: string
  /** The Deployments of upgrade controllers in all namespaces. */
  readonly controllers: readonly Controller[]
  /** Drover's Deployment in the namespace. */
  readonly deployment: InstallObject | undefined
  /** Missing for `--export`, which reads no cluster. */
  readonly registry?: ClusterRegistry
  /** The cluster's version of one of Drover's objects. */
  live(object: InstallObject): InstallObject | undefined
}

export async function readSurvey(
  client: Client,
  shipped: Shipped,
  namespace: string,
): Promise<Survey> {
  const controllers = await readControllers(client, namespace)
  const { parts } = splitBundle(shipped.bundle, namespace)
  const paths = [...objectsOf(shipped, namespace, PARTS), ...parts].map(installObjectPath)
  const found = new Map(
    await Promise.all(
      paths.map(
        async (path) => [path, await unlessMissing(client.get<InstallObject>(path))] as const,
      ),
    ),
  )
  return {
    namespace,
    controllers,
    deployment: found.get(`/apis/apps/v1/namespaces/${namespace}/deployments/${DEPLOYMENT}`),
    registry: await readClusterRegistry(client),
    live: (object) => found.get(installObjectPath(object)),
  }
}

/** The Deployments of SUC that share Drover's namespace, and so its Plans and settings. */
export const sucBeside = ({ controllers, namespace }: Survey): readonly Controller[] =>
  controllers.filter((other) => other.program === 'SUC' && other.namespace === namespace)

export const isSucRunning = (survey: Survey): boolean =>
  sucBeside(survey).some(({ replicas }) => replicas > 0)
