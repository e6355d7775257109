/** A deliberate defect. The text `find` must occur exactly once in `file`. */
export interface Mutant {
  readonly name: string
  readonly file: string
  readonly find: string
  readonly replace: string
  /** Test file that has to catch the mutant, where no simulation does. */
  readonly test?: string
  /**
   * The promises, or the tests of `test`, that the mutant must break, each by the beginning of its
   * name. Any other failure proves nothing.
   */
  readonly breaks: readonly string[]
  /** Seeds that caught the mutant before. They are tried first. */
  readonly seeds?: readonly number[]
}

/** Each mutant removes a safeguard that a promise depends on. */
export const MUTANTS: readonly Mutant[] = [
  {
    name: 'a server is back when its kubelet is',
    file: 'src/rollout/reconcile/control-plane.ts',
    find: "if (parseVersion(node.kubeletVersion)?.distribution !== 'rke2') return []",
    replace: "if (node.name !== '') return []",
    breaks: ['4 ', '5'],
    seeds: [34],
  },
  {
    name: 'no confirmation after the claim',
    file: 'src/controller/act/write-plan.ts',
    find: 'if (claimed.length === 0) return\n',
    replace: 'for (const claim of claims) leaderCache.confirmed.add(claim)\n    return\n',
    test: 'test/controller/scenarios/late-watch.test.ts',
    breaks: ['a claim is withdrawn'],
  },
  {
    name: 'no cordon ownership check',
    file: 'src/rollout/reconcile/node.ts',
    find: "return (node.cordonOwner ?? '') === (cordon.adopted ?? FIELD_MANAGER)",
    replace: 'return true',
    breaks: ['3'],
    seeds: [34],
  },
  {
    name: 'done label without verification',
    file: 'src/rollout/stages/verification-rules.ts',
    find: 'if (!work.kubernetes) return job?.complete === true\n',
    replace: 'return job?.complete === true\n',
    breaks: ['4 '],
    seeds: [11],
  },
  {
    name: 'no re-check at the point of no return',
    file: 'src/controller/act/perform.ts',
    find: 'const blocker = await confirm.start(action.plan, action.node, action.quorum)',
    replace: 'const blocker = undefined',
    test: 'test/controller/scenarios/late-watch.test.ts',
    breaks: ['an upgrade does not start'],
  },
  {
    name: 'retry not remembered',
    file: 'src/rollout/guards/failures.ts',
    find: '(retry !== undefined && retry !== past.retrySeen)',
    replace: 'retry !== undefined',
    breaks: ['9', '1 policy given back'],
    seeds: [9],
  },
  {
    name: "a policy's budget counts only nodes in flight",
    file: 'src/rollout/reconcile/slot-ledger.ts',
    find: '.filter((node) => !isAvailable(node) || disrupted(node))',
    replace: '.filter((node) => disrupted(node))',
    breaks: ['1 policy budget'],
    seeds: [127],
  },
  {
    name: 'waves in any order',
    file: 'src/rollout/guards/waves.ts',
    find: 'return waveIndex(rollout, node) <= index ? undefined : found',
    replace: 'return undefined',
    breaks: ['1 policy waves'],
    seeds: [3],
  },
  {
    name: 'a policy that is gone counts as none',
    file: 'src/rollout/guards/plan-eligibility.ts',
    find: 'if (rules.policy !== undefined || before === undefined || before.hash !== hash) return undefined',
    replace: 'if (before?.hash !== null) return undefined',
    breaks: ['1 policy in force'],
    seeds: [239],
  },
  {
    name: 'a released node stays cordoned',
    file: 'src/rollout/stages/outcomes.ts',
    find: "uncordonIf(how === 'Release',",
    replace: 'uncordonIf(false,',
    breaks: ['1 policy given back'],
    seeds: [69],
  },
  {
    name: 'quarantine ends by itself',
    file: 'src/rollout/guards/drain-timeouts.ts',
    find: "return entry.how === 'Quarantine'",
    replace: 'return false',
    breaks: ['1 policy given back'],
    seeds: [78],
  },
  {
    name: 'batch pods are evicted at once',
    file: 'src/rollout/stages/drain/rules.ts',
    find: 'return waits ?',
    replace: 'return waits && clock === undefined ?',
    breaks: ['1 policy drain'],
    seeds: [14],
  },
  {
    name: 'the upgrade begins before the drain is over',
    file: 'src/rollout/stages/drain/evict.ts',
    find: 'if (left.length === 0) {',
    replace: 'if (left.length <= 1) {',
    breaks: ['1 policy drain'],
    seeds: [1],
  },
  {
    name: 'gates at NodeStart are not asked',
    file: 'src/rollout/stages/pick-nodes.ts',
    find: 'const gated = nodeStartBlockers(selection.rollout, node, reconcile)',
    replace: 'const gated: readonly Blocker[] = []',
    breaks: ['1 policy gates'],
    seeds: [124],
  },
  {
    name: 'a verified node ends whatever its gates say',
    file: 'src/rollout/stages/verifying.ts',
    find: "return blockers.length === 0 ? undefined : inPhase('Verifying', ...blockers)",
    replace: 'return undefined',
    test: 'test/controller/scenarios/gates.test.ts',
    breaks: ['a gate at NodeEnd keeps'],
  },
  {
    name: 'any acknowledgement will do',
    file: 'src/rollout/stages/hooks.ts',
    find: 'const acks = node.hook?.request === token ? node.hook.acks : []',
    replace:
      'const acks = node.hook?.request === undefined ? [] : hooks.map(({ ackAnnotation }) => ackAnnotation)',
    breaks: ['1 policy hooks'],
    seeds: [14],
  },
  {
    name: "kured's lock is nobody's",
    file: 'src/rollout/guards/kured.ts',
    find: 'rules.kured && disruptive',
    replace: 'rules.kured && !disruptive',
    breaks: ['1 policy kured'],
    seeds: [127],
  },
  {
    name: 'any etcd snapshot will do',
    file: 'src/rollout/guards/etcd-snapshot.ts',
    find: 'if (isRecent) return undefined',
    replace: 'return undefined',
    breaks: ['1 policy snapshots'],
    seeds: [48],
  },
  {
    name: 'a withdrawal does not stop a rollout',
    file: 'src/rollout/guards/release.ts',
    find: 'versionsOf(rollout).find((one) => isWithdrawn(rollout, one))',
    replace: 'undefined',
    breaks: ['release withdrawn'],
  },
  {
    name: 'a blocked release is installed',
    file: 'src/api/release.ts',
    find: 'return block.some((one) => isSameVersion(one, text) || isSameVersion(one, withoutSuffix))',
    replace: 'return false',
    breaks: ['release blocked'],
  },
  {
    name: 'half of minAge will do',
    file: 'src/rollout/plans/choose-release.ts',
    find: 'const delayMs = spec.minAgeMs +',
    replace: 'const delayMs = spec.minAgeMs / 2 +',
    breaks: ['release minAge'],
  },
  {
    name: 'a release waits ten minutes too long',
    file: 'src/rollout/plans/choose-release.ts',
    find: 'const delayMs = spec.minAgeMs +',
    replace: 'const delayMs = spec.minAgeMs + 600_000 +',
    breaks: ['release taken'],
  },
  {
    name: 'minorsBehind is ignored',
    file: 'src/rollout/plans/ask-channel.ts',
    find: 'named.minor - behind,',
    replace: 'named.minor,',
    breaks: ['release minorsBehind'],
  },
  {
    name: "a channel's new answer counts at once",
    file: 'src/rollout/plans/sightings.ts',
    find: 'if (track.answer !== undefined) {',
    replace: "if (track.answer === '') {",
    breaks: ['release confirmed', 'release not withdrawn'],
  },
  {
    name: 'a Plan follows its channel back',
    file: 'src/rollout/plans/choose-release.ts',
    find: 'if (index < position) return !isBackward(release.version, choice, reconcile)',
    replace: 'if (index < position) return true',
    breaks: ['release no way back'],
  },
  {
    name: 'every release is remembered',
    file: 'src/rollout/plans/sightings.ts',
    find: 'while (seen.length > MAX_SIGHTINGS) {',
    replace: 'while (seen.length > 100 * MAX_SIGHTINGS) {',
    breaks: ['release state bounded'],
  },
  {
    name: 'what was broken before counts',
    file: 'src/rollout/guards/findings.ts',
    find: 'const before = baseline[idOf(fault)] ?? 0',
    replace: "const before: number | 'all' = 0",
    breaks: ['health no false alarm'],
  },
  {
    name: 'onDegraded: Stop does not stop',
    file: 'src/rollout/guards/all-guards.ts',
    find: '  requireClusterHealthy,\n',
    replace: '',
    breaks: ['health stop'],
  },
  {
    name: 'damage does not spoil a soak',
    file: 'src/rollout/guards/findings.ts',
    find: 'if (isIgnored(id, rollout) || !isWorse(fault, baseline, reconcile)) return []',
    replace: "if (id !== '') return []",
    breaks: ['soak healthy'],
  },
  {
    name: 'a Plan is Ready during its soak',
    file: 'src/rollout/status/soak.ts',
    find: "return { reason: 'ReleaseSoaking', message, isStuck: false }",
    replace: 'return undefined',
    breaks: ['soak before Ready'],
  },
  {
    name: 'a newer release ends a good soak',
    file: 'src/rollout/plans/choose-release.ts',
    find: 'return ends.length === 0 ? undefined : Math.max(...ends)',
    replace: 'return undefined',
    breaks: ['soak undisturbed'],
  },
  {
    name: 'a soak never begins',
    file: 'src/rollout/status/soak.ts',
    find: 'return isFinished(progress) ? { soak: beginSoak(rollout, health, isWell, reconcile) } : {}',
    replace: 'return {}',
    breaks: ['soak ends'],
  },
]
