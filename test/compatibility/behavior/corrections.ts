/**
 * Results of a release that were wrong, and that the current code must not repeat. Any other
 * difference is a break, and has to be repaired.
 */
export interface Correction {
  readonly release: string
  readonly scenario: string
  /** Why the released result was wrong. */
  readonly reason: string
  /** Exactly as the test reports them. */
  readonly differences: readonly string[]
}

const STRICT_FAILS = ['#2 validate -f - --strict: .exitCode: 0 -> 1']
const EXPLAINED = '#1 explain node agent-1 -o json: .json.plans[system-upgrade/agents]'

export const CORRECTIONS: readonly Correction[] = [
  {
    release: 'eb3e889',
    scenario: 'file-that-drops-a-window',
    reason: 'The files passed as flawless, although the servers would ignore the window.',
    differences: STRICT_FAILS,
  },
  {
    release: 'eb3e889',
    scenario: 'file-that-restarts-all-servers',
    reason: 'The Plan passed as flawless, although it would break the quorum of etcd.',
    differences: STRICT_FAILS,
  },
  {
    release: 'eb3e889',
    scenario: 'file-with-a-gate-that-cannot-pass',
    reason: 'The gate passed as flawless, although it waits for what the cordon prevents.',
    differences: STRICT_FAILS,
  },
  {
    release: 'eb3e889',
    scenario: 'etcd-too-old',
    reason: 'The cluster counted as ready, although etcd 3.7 needs 3.6.11 on all members first.',
    differences: ['#1 check --to v1.37.0+rke2r1: .exitCode: 0 -> 3'],
  },
  {
    release: 'eb3e889',
    scenario: 'failed-backup',
    reason: 'A server that could not save a snapshot was upgraded anyway, without a way back.',
    differences: ['#1 upgrade --to v1.33.4+rke2r1 --yes: .exitCode: 0 -> 3'],
  },
  {
    release: 'eb3e889',
    scenario: 'tolerated-disk-pressure',
    reason: 'The image was blamed, although the kubelet had rejected the pod for lack of space.',
    differences: [
      `${EXPLAINED}.blockers[ImageUnavailable].reason: ImageUnavailable -> missing`,
      `${EXPLAINED}.blockers[ImageUnavailable].endedBy: cluster -> missing`,
      `${EXPLAINED}.skippedFor: ImageUnavailable -> UntoleratedTaint`,
    ],
  },
]
