/**
 * The verbs by which people steer rollouts: `pause`, `resume`, `approve`, `retry` and `abort` for
 * Plans, `hold` and `release` for nodes. Each sets or removes an annotation, and prints the
 * `kubectl` command that does the same.
 */
import { createInterface } from 'node:readline/promises'
import { parseMemory } from '../api/memory.ts'
import {
  ANNOTATION_ABORT,
  ANNOTATION_APPROVE,
  ANNOTATION_HOLD,
  ANNOTATION_MEMORY,
  ANNOTATION_PAUSED,
  ANNOTATION_POLICY,
  ANNOTATION_RETRY,
  PLAN_PATH_PREFIX,
} from '../api/names.ts'
import type { PlanStatus } from '../api/plan.ts'
import { DroverError } from '../base/errors.ts'
import { createClient } from '../kube/client/client.ts'
import { clean } from '../view/text.ts'
import type { CommandModule } from './args.ts'
import { CONNECTION_FLAGS, openSession } from './connect.ts'
import { warnWithoutController } from './no-controller.ts'
import { isReleaseAll, RELEASE_ALL_USAGE, releaseAll } from './release-all.ts'

export interface Steered {
  readonly name: string
  readonly annotations: Readonly<Record<string, string>>
  /** A Plan's; a Node has none here. */
  readonly status: Partial<PlanStatus>
}

export interface Change {
  /** What happens then, as one or two sentences. */
  readonly effect: string
  /** Null removes an annotation. */
  readonly annotations: Readonly<Record<string, string | null>>
}

interface Verb {
  readonly on: 'plan' | 'node'
  /**
   * It lets Drover work on machines, so people are asked first. What stops work is done at once.
   */
  readonly asks?: true
  /** Takes `--reason TEXT`, which the status then shows. */
  readonly reason?: true
  /** @throws DroverError `Usage` when there is nothing to do */
  change(
    object: Steered,
    given: { readonly reason: string; readonly wave: string | undefined; readonly now: number },
  ): Change
}

export const VERBS = {
  pause: {
    on: 'plan',
    reason: true,
    change: ({ name }, { reason }) => ({
      effect: `Plan ${name} takes no more nodes. Upgrades that have started end first; the other nodes stay as they are.`,
      annotations: { [ANNOTATION_PAUSED]: reason },
    }),
  },
  resume: {
    on: 'plan',
    asks: true,
    change({ name, annotations, status }) {
      const set = [ANNOTATION_PAUSED, ANNOTATION_ABORT].filter(
        (key) => annotations[key] !== undefined,
      )
      const reason = annotations[ANNOTATION_PAUSED] ?? 'true'
      const because = reason === 'true' ? '' : ` because of: ${reason}`
      if (status.leadingHold?.reason === 'PolicyGone') {
        const effect = `Plan ${name} no longer needs its RolloutPolicy, which was deleted, and has none of its limits.`
        const still = `It stays ${annotations[ANNOTATION_PAUSED] === undefined ? 'aborted' : 'paused'}${because}; resume it again to end that.`
        return {
          effect: set.length === 0 ? effect : `${effect} ${still}`,
          annotations: { [ANNOTATION_POLICY]: 'none' },
        }
      }
      if (set.length === 0)
        throw nothing(`Plan ${name} is neither paused nor aborted${otherwiseHeld(status)}`)
      return {
        effect: `Plan ${name} continues.${because === '' ? '' : ` It was paused${because}`}`,
        annotations: Object.fromEntries(set.map((key) => [key, null])),
      }
    },
  },
  approve: {
    on: 'plan',
    asks: true,
    change({ name, annotations, status }, given) {
      const hash = (status.latestHash ?? '').slice(0, 8)
      const wave = given.wave ?? waitingWave(annotations[ANNOTATION_MEMORY], status)
      if (hash === '' || wave === undefined)
        throw nothing(
          `Plan ${name} does not wait for an approval; to approve a wave in advance, name it with --wave`,
        )
      // Approvals of other versions have no effect any more.
      const before = (annotations[ANNOTATION_APPROVE] ?? '')
        .split(',')
        .filter((value) => value.trim().startsWith(hash))
      const { selected = 0, done = 0 } = status.nodeCounts ?? {}
      return {
        effect: `Plan ${name} continues after wave ${wave}; ${selected - done} of ${selected} nodes are still to be upgraded.`,
        annotations: {
          [ANNOTATION_APPROVE]: [...new Set([...before, `${hash}/${wave}`])].join(','),
        },
      }
    },
  },
  retry: {
    on: 'plan',
    asks: true,
    change({ name, status }, { now }) {
      const failed = status.nodeCounts?.failed ?? 0
      const nodes =
        status.nodeStatuses?.flatMap((node) => (node.phase === 'Failed' ? [node.name] : [])) ?? []
      const which =
        nodes.length === 0 ? '' : `: ${nodes.slice(0, 5).join(', ')}${failed > 5 ? ' …' : ''}`
      const restored = `Plan ${name} continues to install ${status.latestVersion}, although the cluster may have been restored from a snapshot.`
      const retried = `Plan ${name} tries again what has failed (${failed} node${failed === 1 ? '' : 's'}${which}).`
      return {
        effect: status.leadingHold?.reason === 'RestoredState' ? restored : retried,
        annotations: { [ANNOTATION_RETRY]: String(Math.floor(now / 1000)) },
      }
    },
  },
  abort: {
    on: 'plan',
    change({ name, status }) {
      const hash = status.latestHash ?? ''
      if (hash === '')
        throw nothing(
          `Plan ${name} has not resolved a version yet, so there is nothing to abort; pause it instead`,
        )
      return {
        effect: `Plan ${name} gives back all nodes whose upgrade has not started. It continues when its spec changes, or with resume.`,
        annotations: { [ANNOTATION_ABORT]: hash.slice(0, 8) },
      }
    },
  },
  hold: {
    on: 'node',
    reason: true,
    change: ({ name }, { reason }) => ({
      effect: `No Plan takes node ${name}. If its upgrade has started, it ends first.`,
      annotations: { [ANNOTATION_HOLD]: reason },
    }),
  },
  release: {
    on: 'node',
    asks: true,
    change({ name, annotations }) {
      const reason = annotations[ANNOTATION_HOLD]
      if (reason === undefined) throw nothing(`node ${name} is not held`)
      return {
        effect: `Plans may take node ${name} again.${reason === 'true' ? '' : ` It was held because of: ${reason}`}`,
        annotations: { [ANNOTATION_HOLD]: null },
      }
    },
  },
} as const satisfies Record<string, Verb>

const nothing = (message: string): DroverError =>
  new DroverError('Usage', message, { retry: 'never' })

/** The wave that ended last, if nodes wait for its approval. */
function waitingWave(
  memory: string | undefined,
  { latestHash, leadingHold, nodeStatuses = [] }: Partial<PlanStatus>,
): string | undefined {
  if (![leadingHold, ...nodeStatuses].some((held) => held?.reason === 'AwaitingApproval'))
    return undefined
  const parsed = parseMemory(memory)
  const waves = parsed.ok ? parsed.memory?.waves : undefined
  return waves?.hash === latestHash
    ? waves?.of.findLast(({ doneAt }) => doneAt !== undefined)?.name
    : undefined
}

/** Resuming a Plan does not end other holds, so they are named. */
const otherwiseHeld = ({ leadingHold }: Partial<PlanStatus>): string =>
  leadingHold === undefined
    ? ''
    : `. It waits for something else: ${leadingHold.reason}: ${leadingHold.message}`

const usage = (
  name: string,
  { on, reason, asks }: Verb,
): string => `usage: drover ${name} ${on.toUpperCase()}… [options]

${reason === true ? '  --reason TEXT      shown in the status; default: true\n' : ''}${name === 'approve' ? '  --wave NAME        default: the wave that waits for approval\n' : ''}${asks === true ? '  --yes              do not ask\n' : ''}  --dry-run          change nothing; print what would happen, and the kubectl command for it
${CONNECTION_FLAGS}`

/**
 * The command `drover NAME`. Exit code 1 when an object does not exist, or the person did not
 * agree.
 */
export function steer(name: keyof typeof VERBS): CommandModule {
  const verb: Verb = VERBS[name]
  return {
    async run(argv, signal) {
      if (argv.includes('--help')) {
        process.stdout.write(`${usage(name, verb)}${name === 'release' ? RELEASE_ALL_USAGE : ''}`)
        return 0
      }
      if (name === 'release' && isReleaseAll(argv)) return releaseAll(argv, signal)
      const texts = [
        ...(verb.reason === true ? ['reason'] : []),
        ...(name === 'approve' ? ['wave'] : []),
      ]
      const session = await openSession(
        argv,
        ['dry-run', ...(verb.asks === true ? ['yes'] : [])],
        texts,
      )
      try {
        if (session.positionals.length === 0)
          throw nothing(`say which ${verb.on}\n${usage(name, verb)}`)
        const { namespace } = session.settings
        const client = createClient(session.process, { signal })
        const changes = []
        const said: string[] = []
        // All are read before one is changed, so that a typo in the last name changes nothing.
        for (const object of session.positionals) {
          const collection =
            verb.on === 'node'
              ? '/api/v1/nodes'
              : `${PLAN_PATH_PREFIX}/namespaces/${namespace}/plans`
          // A list, because the controller, in whose pod this may run, may not get a node by its
          // name.
          const { items } = await client.list<Read>(collection, {
            query: { fieldSelector: `metadata.name=${object}` },
          })
          const [read] = items
          if (read === undefined)
            throw new Error(
              `there is no ${verb.on} ${object}${verb.on === 'node' ? '' : ` in ${namespace}`}`,
            )
          const path = `${collection}/${object}`
          const given = {
            reason: session.texts['reason'] ?? 'true',
            wave: session.texts['wave'],
            now: session.process.clock.wall(),
          }
          const { metadata, status = {} } = read
          const change = verb.change(
            { name: object, annotations: metadata.annotations ?? {}, status },
            given,
          )
          changes.push({ path, uid: metadata.uid, ...change })
          // Whoever may annotate the object has written parts of it.
          said.push(
            clean(change.effect),
            `  ${clean(kubectl(verb.on, object, namespace, change.annotations))}`,
          )
        }
        process.stdout.write(`${said.join('\n')}\n`)
        if (session.flags['dry-run'] === true) return 0
        if (verb.asks === true && session.flags['yes'] !== true && !(await agrees(signal))) return 1
        for (const { path, uid, annotations } of changes)
          await client.mergePatch(path, { metadata: { uid, annotations } })
        await warnWithoutController(session, signal)
        return 0
      } finally {
        session.close()
      }
    },
  }
}

interface Read {
  readonly metadata: {
    readonly uid: string
    readonly annotations?: Readonly<Record<string, string>>
  }
  readonly status?: Partial<PlanStatus>
}

/** The command that makes the same change. */
export function kubectl(
  on: 'plan' | 'node',
  name: string,
  namespace: string,
  annotations: Change['annotations'],
): string {
  const values = Object.entries(annotations).map(([key, value]) =>
    value === null ? `${key}-` : `${key}=${quoted(value)}`,
  )
  return [
    'kubectl',
    ...(on === 'plan' ? ['-n', namespace] : []),
    'annotate',
    on,
    name,
    '--overwrite',
    ...values,
  ].join(' ')
}

/** For a POSIX shell. */
const quoted = (value: string): string =>
  /^[\w./:,@%+=-]+$/.test(value) ? value : `'${value.replaceAll("'", `'\\''`)}'`

async function agrees(signal: AbortSignal): Promise<boolean> {
  if (!process.stdin.isTTY) throw nothing('nobody can be asked here; add --yes')
  const lines = createInterface({ input: process.stdin, output: process.stdout })
  try {
    return /^y(es)?$/i.test((await lines.question('Continue? [y/N] ', { signal })).trim())
  } finally {
    lines.close()
  }
}
