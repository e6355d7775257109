/** Limits the `drover` that `kubectl exec` starts in the controller's pod, which is bin/drover. */
import { DroverError } from '../base/errors.ts'
import type { Commands } from './command.ts'

const REFUSED: Readonly<Record<string, readonly [reason: string, hint: string]>> = {
  controller: ['a controller already runs there', 'To see its progress, run: drover status'],
  channel: ['that pod is root on every node', 'Run it as its own Deployment; see docs/fleets.md'],
  view: ['it serves only localhost', 'Install drover on your machine, and run: drover view'],
}

/** Returns the groups of commands, in which those that cannot run in the pod fail. */
export function besideController(
  groups: Readonly<Record<string, Commands>>,
): Readonly<Record<string, Commands>> {
  return mapValues(groups, (commands) =>
    mapValues(commands, (command, name) => {
      if (REFUSED[name] === undefined) return command
      const [reason, hint] = REFUSED[name]
      const message = `"drover ${name}" cannot run in the controller's pod, because ${reason}`
      const error = new DroverError('NotInPod', message, { retry: 'never', hint })
      return { ...command, load: () => Promise.reject(error) }
    }),
  )
}

const mapValues = <T>(
  record: Readonly<Record<string, T>>,
  change: (value: T, name: string) => T,
): Record<string, T> =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name, change(value, name)]))
