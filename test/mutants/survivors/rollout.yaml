# Generated mutants of src/rollout that survive. The kinds and reasons are model-labelled.
# ../survivors.ts explains the kinds.

- file: src/rollout/guards/failures.ts
  name: "requireNoFailedRestart: never true: failed === undefined"
  kind: gap
  reason: No unit test has a restart without a failed node.

- file: src/rollout/guards/failures.ts
  name: "isRetryDue: always true: next !== undefined"
  kind: equivalent
  reason: "`undefined <= now.wall` is false too."

- file: src/rollout/guards/gates.ts
  name: "checkGate: bound moved: age > pollMs + LATE_MS"
  kind: gap
  reason: No unit test has a gate result that is exactly as old as the limit.

- file: src/rollout/guards/gates.ts
  name: "unmetPlanEndGates: always true: gate.onTimeout === 'Continue'"
  kind: gap
  reason: No unit test evaluates a PlanEnd gate whose onTimeout is not Continue.

- file: src/rollout/guards/gates.ts
  name: "unmetPlanEndGates: negated: gate.timeoutMs !== undefined"
  kind: gap
  reason: No unit test evaluates a PlanEnd gate with onTimeout Continue.

- file: src/rollout/guards/health.ts
  name: "beginsMinorStep: never true: !takesSteps(rollout)"
  kind: gap
  reason: No unit test checks that a minor upgrade without steps does not wait for the charts.

- file: src/rollout/guards/known-risks.ts
  name: "requireOptionsAccepted: always true: hasRiskyConfig(node)"
  kind: equivalent
  reason: A node without options and settings has no risks. The check only saves time.

- file: src/rollout/guards/known-risks.ts
  name: "warnAboutRisks: bound moved: events.length > 0"
  kind: equivalent
  reason: A step without actions writes nothing.

- file: src/rollout/guards/node-eligibility.ts
  name: "requireJobNameFree: always true: job !== undefined"
  kind: equivalent
  reason: Without a Job, `owner` is undefined, which the next operand checks.

- file: src/rollout/guards/queue.ts
  name: "precedes: always true: recordOf(node).work !== undefined && recordOf(other).work !== undefined"
  kind: gap
  reason: No unit test has a claimed node that waits for a disrupted node without a claim.

- file: src/rollout/guards/refusal.ts
  name: "refusalOf: never true: rollout.hash === ''"
  kind: gap
  reason: No unit test asks for the refusal of a Plan that has no hash yet.

- file: src/rollout/guards/skew.ts
  name: "planThatCatchesUp: never true: to === undefined"
  kind: equivalent
  reason: It is only called after requireSupportedSkew has parsed the same version.

- file: src/rollout/guards/skew.ts
  name: "outdatedServer: always true: among === 'labeled'"
  kind: equivalent
  reason: It bypasses a cache whose inputs do not change during a reconcile.

- file: src/rollout/guards/skew.ts
  name: "warnAboutOfflineNodes: never true: silent.length === 0"
  kind: equivalent
  reason: Without silent nodes `ignored` is empty, and the function returns there.

- file: src/rollout/guards/waves.ts
  name: "withReplacements: always true: !isDone(rollout, node)"
  kind: gap
  reason: No unit test checks that an upgraded node stays in its wave when it goes offline.

- file: src/rollout/guards/waves.ts
  name: "leadsAgents: always true: kubernetes"
  kind: gap
  reason: No unit test checks that servers keep to their waves in a Plan that does not upgrade Kubernetes.

- file: src/rollout/guards/waves.ts
  name: "waveBlocker: never true: wave.doneAt === undefined"
  kind: gap
  reason: No unit test checks the blocker of a wave whose nodes are done but whose end is not recorded yet.

- file: src/rollout/guards/windows.ts
  name: "requireCalendarOpen: never true: now.opensAt === undefined || next === undefined"
  kind: gap
  reason: No unit test runs this guard with a calendar that never opens again.

- file: src/rollout/guards/windows.ts
  name: "requireCalendarOpen: never true: now.opensAt === undefined (2)"
  kind: equivalent
  reason: "`next` is undefined whenever `opensAt` is, and the next operand checks it."

- file: src/rollout/health/add-on-faults.ts
  name: "explanationOf: bound moved: increase <= 0"
  kind: gap
  reason: No unit test lets a fault from before get worse while a node is away.

- file: src/rollout/health/charts.ts
  name: "awaitCharts: always true: addOns.is === 'Read'"
  kind: equivalent
  reason: Other results have none of the report's members, so the defaults apply.

- file: src/rollout/health/cluster-health.ts
  name: "pollMsOf: never true: isUnsettled"
  kind: gap
  reason: No unit test checks how often workloads are read during a soak.

- file: src/rollout/health/evidence.ts
  name: "keepEvidence: always true: applies(subject)"
  kind: gap
  reason: No unit test lets a node fail twice while the workloads cannot be read.

- file: src/rollout/health/evidence.ts
  name: "withFailure: always true: first !== undefined"
  kind: equivalent
  reason: The third failure has two before it. The check narrows the type.

- file: src/rollout/health/node-faults.ts
  name: "offlineAtStart: negated: other !== rollout"
  kind: gap
  reason: No unit test begins a watch while a node that another Plan has upgraded is off.

- file: src/rollout/health/record.ts
  name: "mergedFromPlans: always true: watching.length > 0"
  kind: gap
  reason: No unit test starts from problems that cbab0bd6 stored in a watch that has ended.

- file: src/rollout/health/verdict.ts
  name: "unreadableVerdict: always true: gap.cause === 'Refused'"
  kind: wording
  reason: Both messages say which workloads were not checked.

- file: src/rollout/plans/ask-channel.ts
  name: "askChannel: bound moved: minor >= named.minor"
  kind: scenario
  scenario: test/scenarios/channels/release-rules.test.ts
  test: keeps to the patches of a cluster that already runs the channel's minor version

- file: src/rollout/plans/node-selector.ts
  name: "selectedBy: never true: isRestartPlan(plan)"
  kind: gap
  reason: No unit test checks the nodes of a restart beside a Plan with the same selector.

- file: src/rollout/plans/peers.ts
  name: "startedVersion: never true: reconcile.nodesInSlots(key).some((node) => { const { work, past } = recordOf(node) return ((work?.plan === key ? work : past?.[key])?.hash ?? hash) === hash })"
  kind: scenario
  scenario: test/scenarios/channels/withdrawn.test.ts
  test: stays stopped while the next release waits for its age

- file: src/rollout/plans/peers.ts
  name: "startedVersion: never true: hash !== '' && reconcile.once(`started ${key}`, hasStarted)"
  kind: scenario
  scenario: test/scenarios/channels/withdrawn.test.ts
  test: is not installed when a paused Plan's channel goes back to an older version than that of the nodes

- file: src/rollout/plans/resolve-channel.ts
  name: "atDistance: never true: known.version === undefined"
  kind: gap
  reason: No unit test checks that a new Plan takes over the sightings of its peers.

- file: src/rollout/plans/resolve-channel.ts
  name: "atDistance: negated: other.behind === behind"
  kind: gap
  reason: No unit test has a new Plan with a peer that already follows the same channel.

- file: src/rollout/plans/resolve-channel.ts
  name: "silenceOf: never true: silentSince !== undefined"
  kind: gap
  reason: No unit test has a failing channel whose silence is already stored.

- file: src/rollout/plans/resolve-channel.ts
  name: "clusterIDFor: never true: known.clusterID !== undefined || rules.release.staggerMs === 0"
  kind: gap
  reason: No unit test checks that the cluster's ID is not read when it is stored or not needed.

- file: src/rollout/plans/resolve-channel.ts
  name: "followSteps: never true: track.answer !== undefined"
  kind: gap
  reason: No unit test checks that an intermediate version's track is kept while its channel does not answer.

- file: src/rollout/plans/sightings.ts
  name: "trimmed: never true: track.seen === undefined"
  kind: gap
  reason: No unit test trims a track without sightings.

- file: src/rollout/plans/stepping.ts
  name: "nextMinor: never true: isTargetNext(route)"
  kind: gap
  reason: No unit test waits for another Plan while the servers already run the target's minor version.

- file: src/rollout/plans/stepping.ts
  name: "awaitOtherPlans: always true: route.current === undefined && minorsBetween(low, route.target) > 0"
  kind: gap
  reason: No unit test has a newer patch release while the servers wait at a usable step.

- file: src/rollout/policy/openings.ts
  name: "fitsNoWindow: never true: windows.some(({ durationMs }) => durationMs >= leadMs)"
  kind: equivalent
  reason: The search finds the same window, only more slowly.

- file: src/rollout/policy/rules.ts
  name: "withPolicy: always true: read.is === 'Ok'"
  kind: equivalent
  reason: A failed read has no calendar. The check narrows the type.

- file: src/rollout/reconcile/orphan.ts
  name: "orphanWait: negated: view.plan === undefined"
  kind: gap
  reason: No unit test checks this wait for work whose Plan is still listed with the same UID.

- file: src/rollout/reconcile/reconcile.ts
  name: "createReconcile: bound moved: mono < next"
  kind: equivalent
  reason: At equal times it assigns the value that `next` already has.

- file: src/rollout/reconcile/static-pods.ts
  name: "problemOf: always true: pod"
  kind: equivalent
  reason: For a missing pod, podDown returns a message, so this operand is not evaluated.

- file: src/rollout/stages/adopt.ts
  name: "replaceWaitingJob: never true: node.unschedulable || node.ready !== 'True'"
  kind: scenario
  scenario: test/promises/taking-over.test.ts
  test: an agent's Job that waits for the servers is adopted under an operator's cordon

- file: src/rollout/stages/adopt.ts
  name: "upgradeToVerify: never true: !rollout.kubernetesUpgrade"
  kind: gap
  reason: No unit test adopts a node at the target under a script whose policy verifies the kubelet.

- file: src/rollout/stages/ahead/next-nodes.ts
  name: "prepareAhead: negated: reason === 'WaitingForPlan'"
  kind: scenario
  scenario: test/scenarios/supervision/prepare-ahead.test.ts
  test: a server is backed up at its turn, and agents begin during the last server

- file: src/rollout/stages/ahead/next-nodes.ts
  name: "nextNodes: always true: isCandidate(rollout, node, reconcile)"
  kind: scenario
  scenario: test/scenarios/supervision/prepare-ahead.test.ts
  test: a node on hold is left alone

- file: src/rollout/stages/cordon.ts
  name: "withoutKubectlCordon: never true: work.kubectl === undefined"
  kind: gap
  reason: No unit test checks that work without a `kubectl` key does not gain one here.

- file: src/rollout/stages/deleted-plan.ts
  name: "completeForeignJob: never true: read?.is === 'Ok'"
  kind: gap
  reason: No unit test reads the pods of a Job in another namespace to find that it succeeded.

- file: src/rollout/stages/jobs/apply-job.ts
  name: "withAttempt: never true: attempt.claim === undefined"
  kind: gap
  reason: It adds an annotation with the value undefined, which no unit test tells from a missing one.

- file: src/rollout/stages/jobs/failing-pods.ts
  name: "removalText: never true: ranContainer"
  kind: wording
  reason: The message says that the kubelet did not run the pod, instead of that it evicted it.

- file: src/rollout/stages/jobs/prepare-job.ts
  name: "backupJob: never true: job?.spec === undefined"
  kind: equivalent
  reason: The pod is undefined whenever the spec is. The check narrows the type.

- file: src/rollout/stages/jobs/unscheduled-pods.ts
  name: "unscheduledBlocker: always true: rollout === undefined"
  kind: gap
  reason: No unit test checks that a taint which keeps a pod from being scheduled is reported as UntoleratedTaint.

- file: src/rollout/stages/outcomes.ts
  name: "fail: always true: job.uid === work.jobUID"
  kind: gap
  reason: No unit test fails a script's node with a complete Job other than the recorded one.

- file: src/rollout/stages/outcomes.ts
  name: "releaseUndrained: always true: how === 'Release'"
  kind: wording
  reason: The DrainTimeout event of a quarantined node says that it is postponed. Its record and cordon are the same.

- file: src/rollout/stages/pick-nodes.ts
  name: "occupySlot: never true: again.has(node)"
  kind: gap
  reason: No unit test depends on the count of free slots for retries in a Plan without a policy.

- file: src/rollout/stages/preflight.ts
  name: "requireCordoned: always true: released === undefined"
  kind: gap
  reason: No unit test checks that the work is not recorded again after a blocked node is released.

- file: src/rollout/stages/release-images.ts
  name: "checkCluster: always true: found.is === 'Pending'"
  kind: wording
  reason: Only the number of nodes in the message changes, between the pass of the check and its storage.

- file: src/rollout/stages/upgrading.ts
  name: "awaitJobInWatch: always true: read.value.pods.length === 0"
  kind: gap
  reason: No unit test has a Job that this leader never saw, that is gone, and whose pods remain.

- file: src/rollout/stages/upgrading.ts
  name: "requireUpgraded: always true: started.job !== undefined"
  kind: gap
  reason: No unit test has a Job that has not reached this leader's watch yet.

- file: src/rollout/stages/upgrading.ts
  name: "followJob: left out: limitToJobDeadline(started, reconcile)"
  kind: gap
  reason: No unit test checks that `failsAt` is limited by the Job's deadline.

- file: src/rollout/stages/verification-rules.ts
  name: "hasHeartbeatSince: always true: after !== undefined"
  kind: equivalent
  reason: "`undefined >= since` is false too."

- file: src/rollout/stages/verifying.ts
  name: "requireNodeEndGates: never true: retryAt !== undefined"
  kind: equivalent
  reason: Only checkGate sets `retryAt` on a gate, and it has requested a reconcile for that time.

- file: src/rollout/stages/verifying.ts
  name: "requireNodeEndGates: left out: reconcile.wakeAtWall(retryAt)"
  kind: equivalent
  reason: Only checkGate sets `retryAt` on a gate, and it has requested a reconcile for that time.

- file: src/rollout/stages/verifying.ts
  name: "requireAfterHooks: never true: after.length === 0"
  kind: equivalent
  reason: Without hooks there are no blockers, and the next check returns undefined too.

- file: src/rollout/status/announcements.ts
  name: "withdrawnReleases: negated: version === rollout.version"
  kind: gap
  reason: No unit test checks the announcement of a withdrawn intermediate version.

- file: src/rollout/status/conditions.ts
  name: "planStatus: never true: health === undefined"
  kind: gap
  reason: It adds the key `health` with the value undefined, which no unit test tells from a missing one.

- file: src/rollout/status/conditions.ts
  name: "resolvedCondition: always true: spec.version !== undefined"
  kind: gap
  reason: No unit test checks that LatestResolved has the reason Channel for a Plan without a version.

- file: src/rollout/status/conditions.ts
  name: "steppingText: never true: first?.reason === 'Stepping'"
  kind: wording
  reason: The condition's message gains the progress as a prefix. Its status and reason are the same.

- file: src/rollout/status/health.ts
  name: "assessHealth: bound moved: now - activeAt >= ACTIVE_MS"
  kind: gap
  reason: No unit test reconciles at that very millisecond.

- file: src/rollout/status/missing-revisions.ts
  name: "isStillWanted: negated: revision === 'OrLower'"
  kind: scenario
  scenario: test/scenarios/commands/upgrade/revisions.test.ts
  test: a target without an image gives way to the next lower revision, until it is named in full

- file: src/rollout/status/missing-revisions.ts
  name: "findMissing: negated: image === plan.spec.upgrade.image"
  kind: gap
  reason: No unit test has a chosen revision without an upgrade image.

- file: src/rollout/status/qualified.ts
  name: "withRevocations: always true: !isOvertaken"
  kind: gap
  reason: No unit test has a second Plan that has begun a newer version.

- file: src/rollout/status/soak.ts
  name: "withClock: bound moved: now - checkedAt >= recordingMs(soakMs)"
  kind: gap
  reason: No unit test checks the record at that very millisecond.

- file: src/rollout/status/supervision.ts
  name: "limitOfRollback: never true: limit !== undefined"
  kind: wording
  reason: The status omits the sentence on the limits of the automatic rollback.

- file: src/rollout/status/upcoming.ts
  name: "upcomingOf: never true: !(channel.lacksRules || hasReleaseRules(rules.release))"
  kind: gap
  reason: No unit test checks that a Plan without release rules lists no upcoming releases.

- file: src/rollout/status/upcoming.ts
  name: "upcomingOf: always true: rollout.hash !== '' && wouldInstall(rollout)"
  kind: gap
  reason: No unit test checks that an installed target is not listed as upcoming.

- file: src/rollout/status/upcoming.ts
  name: "upcomingOf: always true: outlook === undefined"
  kind: scenario
  scenario: test/scenarios/channels/release-rules.test.ts
  test: also holds a release that the Plan took before the policy existed

- file: src/rollout/status/upcoming.ts
  name: "outlookOf: negated: release.version !== targetOf(rollout)"
  kind: scenario
  scenario: test/scenarios/channels/release-rules.test.ts
  test: gives no start time for a release whose rollout is stopped

- file: src/rollout/status/upcoming.ts
  name: "outlookOf: bound moved: opensAt <= wall"
  kind: gap
  reason: No unit test checks that a release which can start now is not listed as upcoming.

- file: src/rollout/status/upcoming.ts
  name: "firstClaimFrom: negated: version === targetOf(rollout)"
  kind: gap
  reason: No unit test checks that an urgent start lifts the window only for the target in `status.upcoming`.

- file: src/rollout/status/write.ts
  name: "completionEvents: always true: reason === 'Complete'"
  kind: gap
  reason: No unit test checks that a new version does not repeat the event of an unchanged, incomplete Plan.
