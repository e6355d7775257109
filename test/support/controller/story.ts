/**
 * Declares a test of a whole rollout. Its helpers are in story-kit.ts, which programs can import
 * without Jest.
 */
import { test } from '@jest/globals'
import { createWorld } from './harness.ts'
import { agentsOnly, type Story, storyOf, type StoryOptions } from './story-kit.ts'

export * from './story-kit.ts'

export function story(
  name: string,
  options: StoryOptions,
  tell: (story: Story) => Promise<void>,
  timeoutMs?: number,
): void {
  test(
    name,
    async () => {
      const world = await createWorld({
        cluster: options.cluster ?? agentsOnly,
        ...(options.sandbox === undefined ? {} : { sandbox: options.sandbox }),
        ...(options.outside === undefined ? {} : { outside: options.outside }),
      })
      try {
        await tell(storyOf(world))
      } finally {
        await world.stop()
      }
    },
    timeoutMs,
  )
}
