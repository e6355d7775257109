import type { Command } from './args.ts'
import type { VERBS } from './steer.ts'

/** Runs when `drover` is called without a command. */
export const CONTROLLER: Command = {
  about: 'the controller, for a cluster; its flags and variables are in docs/settings.md',
  load: () => import('./controller.ts'),
}

const steering = (verb: keyof typeof VERBS, about: string): [string, Command] => [
  verb,
  { about, load: async () => (await import('./steer.ts')).steer(verb) },
]

export const COMMANDS: ReadonlyMap<string, Command> = new Map([
  [
    'status',
    {
      about: 'how far the rollouts are, what they wait for, and what to do',
      load: () => import('./status.ts'),
    },
  ],
  [
    'view',
    { about: 'the same as a page for browsers on this machine', load: () => import('./view.ts') },
  ],
  [
    'explain',
    { about: 'why a node, or a Plan, is where it is', load: () => import('./explain.ts') },
  ],
  steering('pause', 'stop a Plan for now; upgrades that have started end first'),
  steering(
    'resume',
    'continue a Plan that was paused or aborted, or whose RolloutPolicy was deleted',
  ),
  steering('approve', 'let a Plan continue after a wave that has to be approved'),
  steering('retry', 'try the failed nodes of a Plan again'),
  steering('abort', 'give up the current rollout of a Plan; upgrades that have started end first'),
  steering('hold', 'keep all Plans away from a node'),
  steering('release', 'let Plans take a node again'),
  [
    'rehearse',
    { about: 'how a rollout will go, before it happens', load: () => import('./rehearse.ts') },
  ],
  [
    'uninstall',
    {
      about:
        'stop the controller and give back every slot and cordon, before its objects are deleted',
      load: () => import('./uninstall.ts'),
    },
  ],
  [
    'demo',
    { about: 'upgrade a cluster in memory and show the progress', load: () => import('./demo.ts') },
  ],
  [
    'sandbox',
    { about: 'serve a cluster in memory for kubectl', load: () => import('./sandbox.ts') },
  ],
  [
    'payload',
    {
      about: 'upgrade the machine this runs on: the program of our own upgrade images',
      load: () => import('./payload.ts'),
    },
  ],
  [
    'simulate',
    {
      about: 'test the controller on simulated clusters with faults; needs a checkout',
      load: () => import('./simulate.ts'),
    },
  ],
])
