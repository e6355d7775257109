import type { Command } from './dispatch.ts'
import type { ACTIONS } from './operator-actions.ts'

/** Runs when `drover` is called without a command. */
export const CONTROLLER: Command = {
  about: 'runs the controller. See docs/settings.md for its flags and environment variables',
  load: () => import('./controller.ts'),
}

const action = (verb: keyof typeof ACTIONS, about: string): [string, Command] => [
  verb,
  { about, load: async () => (await import('./operator-actions.ts')).actionCommand(verb) },
]

export const COMMANDS: ReadonlyMap<string, Command> = new Map([
  [
    'status',
    {
      about: 'Show the progress of rollouts, what blocks them and how to unblock them',
      load: () => import('./status.ts'),
    },
  ],
  [
    'view',
    { about: 'Serve the status as a web page on localhost', load: () => import('./view.ts') },
  ],
  [
    'explain',
    {
      about: 'Show why a node or a Plan is waiting, or which controller is the leader',
      load: () => import('./explain.ts'),
    },
  ],
  action('pause', 'Pause a Plan, but let running upgrade Jobs finish'),
  action(
    'resume',
    'Resume a Plan that is paused, aborted or blocked by the deletion of its RolloutPolicy',
  ),
  action(
    'approve',
    'Approve a wave (a group of nodes), so that the rollout continues with the next one',
  ),
  action('retry', 'Retry the failed nodes of a Plan'),
  action('abort', "Abort a Plan's rollout, but let running upgrade Jobs finish"),
  action('hold', 'Put a node on hold, so that no Plan upgrades it'),
  action('release', 'Remove the hold from a node, so that Plans can upgrade it again'),
  [
    'rehearse',
    {
      about: 'Simulate rollouts without changing the cluster',
      load: () => import('./rehearse.ts'),
    },
  ],
  [
    'uninstall',
    {
      about: 'Stop the controller and remove its cordons and Jobs, so that you can delete Drover',
      load: () => import('./uninstall.ts'),
    },
  ],
  [
    'demo',
    { about: 'Upgrade a simulated cluster and show the progress', load: () => import('./demo.ts') },
  ],
  [
    'sandbox',
    {
      about: 'Run a simulated cluster on localhost that you can use with kubectl',
      load: () => import('./sandbox.ts'),
    },
  ],
  [
    'payload',
    {
      about: 'Upgrade RKE2 or K3s on this machine (used inside upgrade images)',
      load: () => import('./payload.ts'),
    },
  ],
  [
    'simulate',
    {
      about:
        'Test the controller by injecting faults into simulated clusters (needs the source code)',
      load: () => import('./simulate.ts'),
    },
  ],
])
