/** Finds out which build the leading controller runs. */
import { bundleIn } from '../../api/pods/bundle.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { openSession } from '../../cli/connect.ts'
import { createClient } from '../../kube/client/client.ts'
import { type Build, buildOf } from '../install/build.ts'
import { leaderAmong, readLeadership } from '../install/replicas.ts'
import { controllerImageOf } from '../install/runtime.ts'
import type { VersionFlag } from './definition.ts'

export interface ControllerBuild {
  readonly pod: string
  readonly image: string
  /** Known only for a bundle. An image can hold any build. */
  readonly build: Build | undefined
}

/** Undefined without a leader. */
export async function readControllerBuild(
  line: CommandLine<VersionFlag>,
  pluginMs: number,
  signal: AbortSignal,
): Promise<ControllerBuild | undefined> {
  const session = await openSession(line, signal, { pluginMs })
  try {
    const client = createClient(session.process, { signal })
    const leader = leaderAmong(await readLeadership(client, session.settings))
    if (leader === undefined) return undefined
    return {
      pod: leader.metadata?.name ?? '',
      image: controllerImageOf(leader) ?? leader.spec?.containers[0]?.image ?? '',
      build: bundleIn(leader.spec) && buildOf(leader),
    }
  } finally {
    session.close()
  }
}
