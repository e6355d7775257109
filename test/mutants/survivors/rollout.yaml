# Generated mutants of src/rollout that survive. The kinds and reasons are model-labelled.
# ../survivors.ts explains the kinds.

- file: src/rollout/guards/bundled-crds.ts
  name: "recordedStepBack: always true: version.minor === to.minor"
  kind: gap
  reason: No test has recorded CRDs of another minor version.

- file: src/rollout/guards/bundled-crds.ts
  name: "recordedStepBack: always true: version !== undefined && isOnTheWay(version)"
  kind: gap
  reason: No test has recorded CRDs of a release outside the step back.

- file: src/rollout/guards/bundled-crds.ts
  name: "isOutdated: bound moved: now.mono - at > READ_VALID_MS"
  kind: gap
  reason: No test has a reading that is exactly as old as the limit.

- file: src/rollout/guards/etcd-snapshot.ts
  name: "missingSnapshot: never true: needsSnapshot(rollout, node, reconcile)"
  kind: gap
  reason: No test has a claimed server whose own snapshot is missing.

- file: src/rollout/guards/etcd-snapshot.ts
  name: "needsMemberBackup: never true: isFirst"
  kind: gap
  reason: No test upgrades the first API server of a cluster with split roles.

- file: src/rollout/guards/failures.ts
  name: "drainTimeoutOf: never true: work?.plan === rollout.key"
  kind: gap
  reason: No test has a record of a drain timeout on a node that the Plan has claimed again.

- file: src/rollout/guards/failures.ts
  name: "isNodeRetryRequested: always true: retry !== undefined"
  kind: gap
  reason: No test removes a node's retry annotation after it has been used.

- file: src/rollout/guards/gates.ts
  name: "checkGate: bound moved: age > pollMs + LATE_MS"
  kind: gap
  reason: No test has a gate result that is exactly as old as the limit.

- file: src/rollout/guards/gates.ts
  name: "unmetPlanEndGates: always true: gate.onTimeout === 'Continue'"
  kind: gap
  reason: No test evaluates a PlanEnd gate whose onTimeout is not Continue.

- file: src/rollout/guards/gates.ts
  name: "unmetPlanEndGates: negated: gate.timeoutMs !== undefined"
  kind: gap
  reason: No test evaluates a PlanEnd gate with onTimeout Continue.

- file: src/rollout/guards/known-risks.ts
  name: "warnAboutRisks: bound moved: events.length > 0"
  kind: equivalent
  reason: A step without actions writes nothing.

- file: src/rollout/guards/network.ts
  name: "requireNetworkAfterCharts: always true: baseline === undefined || !areAgentsNext(rollout, reconcile)"
  kind: gap
  reason: No test has agents that wait for the second probe of the first server.

- file: src/rollout/guards/node-eligibility.ts
  name: "requireJobNameFree: always true: job !== undefined"
  kind: equivalent
  reason: Without a Job, `owner` is undefined, which the next operand checks.

- file: src/rollout/guards/queue.ts
  name: "precedes: always true: recordOf(node).work !== undefined && recordOf(other).work !== undefined"
  kind: gap
  reason: No test has a claimed node that waits for a disrupted node without a claim.

- file: src/rollout/guards/refusal.ts
  name: "refusalOf: never true: rollout.hash === ''"
  kind: gap
  reason: No test asks for the refusal of a Plan that has no hash yet.

- file: src/rollout/guards/rollback.ts
  name: "agentObstacle: always true: version !== undefined"
  kind: gap
  reason: No test rolls an agent back while a server reports no version.

- file: src/rollout/guards/rollback.ts
  name: "whyRestoreIsNeeded: bound moved: members.length > 0"
  kind: gap
  reason: No test goes back across a change of etcd's version in a cluster without etcd members.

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

- file: src/rollout/guards/supervision.ts
  name: "requireSupervisable: never true: obstacle === undefined || ban === undefined"
  kind: gap
  reason: No test claims a node that is meant to be supervised.

- file: src/rollout/guards/versions.ts
  name: "requireVersionAllowed: always true: goesBack(rollout, node)"
  kind: gap
  reason: No test has a node below the target of its Plan's rollback.

- file: src/rollout/guards/waves.ts
  name: "withReplacements: always true: !isDone(rollout, node)"
  kind: gap
  reason: No test checks that an upgraded node stays in its wave when it goes offline.

- file: src/rollout/guards/waves.ts
  name: "leadsAgents: always true: kubernetes"
  kind: gap
  reason: No test checks that servers keep to their waves in a Plan that does not upgrade Kubernetes.

- file: src/rollout/guards/waves.ts
  name: "waveBlocker: never true: wave.doneAt === undefined"
  kind: gap
  reason: No test checks the blocker of a wave whose nodes are done but whose end is not recorded yet.

- file: src/rollout/guards/windows.ts
  name: "requireCalendarOpen: never true: now.opensAt === undefined || next === undefined"
  kind: gap
  reason: No test runs this guard with a calendar that never opens again.

- file: src/rollout/guards/windows.ts
  name: "requireCalendarOpen: never true: now.opensAt === undefined (2)"
  kind: equivalent
  reason: "`next` is undefined whenever `opensAt` is, and the next operand checks it."

- file: src/rollout/guards/workloads.ts
  name: "failingOnUpgradedNodes: never true: !rollout.kubernetesUpgrade"
  kind: gap
  reason: No test has failing replacements under a Plan that does not upgrade Kubernetes.

- file: src/rollout/health/add-on-faults.ts
  name: "explanationOf: bound moved: increase <= 0"
  kind: gap
  reason: No test lets a fault from before get worse while a node is away.

- file: src/rollout/health/charts.ts
  name: "awaitCharts: always true: addOns.is === 'Read'"
  kind: equivalent
  reason: Other results have neither member, so the defaults apply.

- file: src/rollout/health/cluster-health.ts
  name: "pollMsOf: never true: isUnsettled"
  kind: gap
  reason: No test checks how often workloads are read during a soak.

- file: src/rollout/health/evidence.ts
  name: "keepEvidence: always true: applies(subject)"
  kind: gap
  reason: No test lets a node fail twice while the workloads cannot be read.

- file: src/rollout/health/node-faults.ts
  name: "offlineAtStart: negated: other !== rollout"
  kind: gap
  reason: No test begins a watch while a node that another Plan has upgraded is off.

- file: src/rollout/health/read-add-ons.ts
  name: "intervalOf: always true: last?.ok !== true"
  kind: gap
  reason: No test checks the pause after a refused or expensive read.

- file: src/rollout/health/record.ts
  name: "mergedFromPlans: always true: watching.length > 0"
  kind: gap
  reason: No test starts from problems that cbab0bd6 stored in a watch that has ended.

- file: src/rollout/health/verdict.ts
  name: "unreadableVerdict: always true: gap.cause === 'Refused'"
  kind: wording
  reason: Both messages say which workloads were not checked.

- file: src/rollout/history/begin.ts
  name: "withLastReopened: always true: newest?.id === last.id"
  kind: gap
  reason: No test returns a Plan to its target after another rollout has begun.

- file: src/rollout/history/begin.ts
  name: "hasBegun: never true: undoneRelease(rollout, last) !== undefined"
  kind: gap
  reason: No test records a rollback that claims no node.

- file: src/rollout/history/begin.ts
  name: "beginRecord: always true: kubernetes"
  kind: gap
  reason: No test records a Plan that installs no release.

- file: src/rollout/history/cluster-rollouts.ts
  name: "hasClusterRun: never true: own === undefined"
  kind: gap
  reason: No test asks about a rollout in which the Plan had no part.

- file: src/rollout/history/cluster-rollouts.ts
  name: "hasClusterRun: bound moved: own.agents.from.length > 0"
  kind: gap
  reason: No test has the record of a Plan without nodes.

- file: src/rollout/history/crds.ts
  name: "historiesOf: never true: stored.ok"
  kind: gap
  reason: No test has a Plan with recorded CRDs.

- file: src/rollout/history/crds.ts
  name: "mayHaveChangedServer: always true: state !== 'Pending'"
  kind: gap
  reason: No test has a recorded rollout that reached no server.

- file: src/rollout/history/crds.ts
  name: "crdsToRecord: always true: seen?.ok !== true"
  kind: gap
  reason: No test answers the question for the bundled CRDs.

- file: src/rollout/history/crds.ts
  name: "hasServerStarted: bound moved: attempts > 1"
  kind: gap
  reason: No test records CRDs after one attempt that left the server unchanged.

- file: src/rollout/history/observe.ts
  name: "observeServer: always true: record.closed === true"
  kind: gap
  reason: No test has a server that changes state without having been in progress.

- file: src/rollout/history/observe.ts
  name: "hasFinished: never true: record.hash === rollout.hash"
  kind: gap
  reason: No test records a node whose label is outdated by a failure.

- file: src/rollout/history/unrecorded.ts
  name: "rolloutRecordsOf: never true: parsed.ok"
  kind: gap
  reason: No test reads a Plan with stored records.

- file: src/rollout/history/unrecorded.ts
  name: "startedUpgrades: negated: doneAt !== undefined"
  kind: gap
  reason: No test reconstructs a record from a node without a start time.

- file: src/rollout/history/unrecorded.ts
  name: "reconstruct: always true: isLast"
  kind: gap
  reason: No test reconstructs two rollouts of one version.

- file: src/rollout/history/unrecorded.ts
  name: "serverOf: never true: upgrade === undefined"
  kind: gap
  reason: No test reconstructs a rollout that has not reached every server.

- file: src/rollout/images/attempts.ts
  name: "imagePods: always true: labels[LABEL_ROLE] === IMAGE_CHECK_ROLE && namespace === reconcile.cluster.settings.namespace"
  kind: gap
  reason: No test has a pod with the label of an image list but another role or namespace.

- file: src/rollout/images/check-cluster.ts
  name: "isReachable: always true: node.ready === 'True' && !node.deleting"
  kind: gap
  reason: No test checks that the image check postpones a node that is not Ready or is being deleted.

- file: src/rollout/images/check-node.ts
  name: "start: never true: runtime === undefined || running.has(node.name) || running.size >= MAX_RUNNING"
  kind: gap
  reason: No test checks that no image pod is created while the node has one running, or while 20 are running.

- file: src/rollout/images/check-node.ts
  name: "start: left out: running.add(node.name)"
  kind: gap
  reason: No test checks that the image pods created in one reconcile count toward the limit of 20.

- file: src/rollout/images/check-node.ts
  name: "runningOn: always true: node.ready === 'True'"
  kind: gap
  reason: No test checks that the image pod of a node that is not Ready does not count toward the limit of 20.

- file: src/rollout/images/check-node.ts
  name: "runningOn: negated: attemptsOn(node, check, reconcile)[0]?.is === 'Running'"
  kind: gap
  reason: No test checks that only nodes with a running image pod count toward the limit of 20.

- file: src/rollout/images/keep.ts
  name: "rememberImages: always true: check?.is === 'Valid'"
  kind: gap
  reason: No test has a stored image check in a Plan that no longer has a valid one.

- file: src/rollout/images/keep.ts
  name: "wantedImagePods: never true: passed === undefined"
  kind: gap
  reason: No test checks that image pods are kept while their check has not passed.

- file: src/rollout/images/pod.ts
  name: "payloadContainer: always true: runtime.bundle === undefined"
  kind: gap
  reason: No test checks the command of an image pod that runs Drover from a bundle.

- file: src/rollout/plans/ask-channel.ts
  name: "askChannel: bound moved: minor >= named.minor"
  kind: gap
  reason: No test checks that no second channel is asked when the servers already run the channel's minor version.

- file: src/rollout/plans/ask-channel.ts
  name: "askChannel: never true: !earlier.ok"
  kind: gap
  reason: No test lacks an answer from the earlier minor version's channel.

- file: src/rollout/plans/peers.ts
  name: "startedVersion: never true: reconcile.nodesInSlots(key).some((node) => { const { work, past } = recordOf(node) return ((work?.plan === key ? work : past?.[key])?.hash ?? hash) === hash })"
  kind: gap
  reason: No test checks that a claim alone, before any node is done, marks a version as started.

- file: src/rollout/plans/peers.ts
  name: "startedVersion: never true: hash !== '' && reconcile.once(`started ${key}`, hasStarted)"
  kind: gap
  reason: No test depends on the started version, which becomes the channel's floor.

- file: src/rollout/plans/resolve-channel.ts
  name: "resolveChannel: never true: lacksRules (3)"
  kind: gap
  reason: No test resolves a channel after the policy with its release rules was removed.

- file: src/rollout/plans/resolve-channel.ts
  name: "atDistance: never true: known.version === undefined"
  kind: gap
  reason: No test checks that a new Plan takes over the sightings of its peers.

- file: src/rollout/plans/resolve-channel.ts
  name: "atDistance: negated: other.behind === behind"
  kind: gap
  reason: No test has a new Plan with a peer that already follows the same channel.

- file: src/rollout/plans/resolve-channel.ts
  name: "silenceOf: never true: silentSince !== undefined"
  kind: gap
  reason: No test has a failing channel whose silence is already stored.

- file: src/rollout/plans/resolve-channel.ts
  name: "clusterIDFor: never true: known.clusterID !== undefined || rules.release.staggerMs === 0"
  kind: gap
  reason: No test checks that the cluster's ID is not read when it is stored or not needed.

- file: src/rollout/plans/resolve-channel.ts
  name: "followSteps: never true: track.answer !== undefined"
  kind: gap
  reason: No test checks that an intermediate version's track is kept while its channel does not answer.

- file: src/rollout/plans/rollback.ts
  name: "rolledBackGoal: never true: goal.problem?.failed === true"
  kind: gap
  reason: No test rolls back while the Plan's channel fails.

- file: src/rollout/plans/rollback.ts
  name: "withRollbackTracked: always true: hasLapsed"
  kind: gap
  reason: No test reads the stored phase of a rollback within its first day.

- file: src/rollout/plans/rollback.ts
  name: "isServed: never true: own === undefined || !isSameStep(step, own) || phaseIn(own, view) === 'Served'"
  kind: gap
  reason: No test rolls back beside a Plan that has no such request.

- file: src/rollout/plans/sightings.ts
  name: "trimmed: never true: track.seen === undefined"
  kind: gap
  reason: No test trims a track without sightings.

- file: src/rollout/plans/target-version.ts
  name: "nodesBelow: never true: plan?.metadata.namespace !== reconcile.cluster.settings.namespace"
  kind: gap
  reason: No test steps through minor versions beside a Plan that is unreadable or in another namespace.

- file: src/rollout/plans/target-version.ts
  name: "nodesBelow: never true: version"
  kind: gap
  reason: No test has another stepping Plan whose own version is classified differently from the caller's target.

- file: src/rollout/policy/openings.ts
  name: "fitsNoWindow: never true: windows.some(({ durationMs }) => durationMs >= leadMs)"
  kind: equivalent
  reason: The search finds the same window, only more slowly.

- file: src/rollout/policy/rules.ts
  name: "gateFaults: always true: check.kind === 'prometheus'"
  kind: gap
  reason: No test checks that a gate's invalid selector makes the policy unusable.

- file: src/rollout/probe/evaluate.ts
  name: "probeBaselineOf: never true: state.is === 'Impossible'"
  kind: gap
  reason: No test checks the text, or its length limit, that a baseline stores when the probe is impossible.

- file: src/rollout/probe/evaluate.ts
  name: "probeBaselineOf: bound moved: failed.length > 0"
  kind: gap
  reason: No test checks that a baseline in which every check passes reports nothing as unchecked.

- file: src/rollout/probe/evaluate.ts
  name: "verifyNetwork: bound moved: round <= ROUNDS"
  kind: gap
  reason: No test has a network that recovers only in the third round.

- file: src/rollout/probe/evaluate.ts
  name: "verifyNetwork: left out: message = `${cannot} start (${state.why})`"
  kind: wording
  reason: The verdict stays the same, and its message no longer says that the pod cannot start.

- file: src/rollout/probe/evaluate.ts
  name: "verifyNetwork: never true: state.is === 'Stuck'"
  kind: gap
  reason: No test checks that a probe pod that is stuck fails the node without another round.

- file: src/rollout/probe/failed-node.ts
  name: "awaitsNetworkRepair: never true: rollout?.selected.has(node.name) !== true"
  kind: gap
  reason: No test has an agent with a broken network that its Plan no longer selects.

- file: src/rollout/probe/failed-node.ts
  name: "awaitsNetworkRepair: never true: !awaitsRollback(rollout, node)"
  kind: gap
  reason: No test has an agent with a broken network that is not waiting for a rollback.

- file: src/rollout/probe/plan-state.ts
  name: "withNode: never true: isLabeledServer(node) && passed.length > 0"
  kind: gap
  reason: No test checks that the Plan stores a server's passed checks as its baseline.

- file: src/rollout/probe/plan-state.ts
  name: "withNode: left out: next.baseline ??= { node: node.name, passed }"
  kind: gap
  reason: No test checks that the Plan stores a server's passed checks as its baseline.

- file: src/rollout/probe/plan-state.ts
  name: "networkCondition: always true: gaps.length === 0"
  kind: gap
  reason: No test checks the condition of a Plan whose pod network was not checked in full.

- file: src/rollout/probe/probe-node.ts
  name: "probeNode: always true: own.is !== 'Finished' || !needsWitness(run, own.result)"
  kind: gap
  reason: No test probes a node that has all DNS pods and so needs a witness.

- file: src/rollout/probe/probe-node.ts
  name: "probeNode: always true: states.some(({ is }) => is === 'Pending')"
  kind: gap
  reason: No test checks that the probe ends before its deadline once all witnesses have failed.

- file: src/rollout/probe/run-pod.ts
  name: "observe: never true: probeResult !== undefined"
  kind: gap
  reason: No test checks that the result of a finished probe pod is used.

- file: src/rollout/probe/run-pod.ts
  name: "observe: always true: exit !== undefined && exit.reason !== 'ContainerStatusUnknown'"
  kind: gap
  reason: No test has a probe pod that is still running, or whose container status is unknown.

- file: src/rollout/probe/run-pod.ts
  name: "observe: always true: exit !== undefined"
  kind: gap
  reason: No test has a probe pod whose container has not ended.

- file: src/rollout/probe/run-pod.ts
  name: "observe: never true: pod.ranContainer || startMs === undefined"
  kind: gap
  reason: No test checks that a probe pod that has started, or has no deadline, is never reported as stuck.

- file: src/rollout/probe/targets.ts
  name: "isReliablePeer: negated: reason !== 'NetworkBroken'"
  kind: gap
  reason: No test chooses peers among nodes that have a failure on record.

- file: src/rollout/reconcile/node.ts
  name: "wasHarmedByRelease: negated: failure?.reason === 'NetworkBroken'"
  kind: gap
  reason: No test checks which failure reasons make a notification offer the rollback first.

- file: src/rollout/reconcile/orphan.ts
  name: "orphanWait: negated: view.plan === undefined"
  kind: gap
  reason: No test checks this wait for work whose Plan is still listed with the same UID.

- file: src/rollout/reconcile/reconcile.ts
  name: "createReconcile: bound moved: mono < next"
  kind: equivalent
  reason: At equal times it assigns the value that `next` already has.

- file: src/rollout/reconcile/static-pods.ts
  name: "problemOf: always true: pod"
  kind: equivalent
  reason: For a missing pod, podDown returns a message, so this operand is not evaluated.

- file: src/rollout/reconcile/unready.ts
  name: "planOfPods: always true: rollingBack === undefined"
  kind: gap
  reason: No test checks that the pods of a rollback tolerate a node without a network.

- file: src/rollout/stages/adopt.ts
  name: "adopt: always true: adoptsCordon"
  kind: gap
  reason: No test checks that adoption records no cordon when SUC has not cordoned the node.

- file: src/rollout/stages/already-done.ts
  name: "isSetBack: always true: failure.target !== version"
  kind: gap
  reason: No test has a failure with the Plan's own version and an intact machine.

- file: src/rollout/stages/cordon.ts
  name: "withoutKubectlCordon: never true: work.kubectl === undefined"
  kind: gap
  reason: No test checks that work without a `kubectl` key does not gain one here.

- file: src/rollout/stages/deleted-plan.ts
  name: "completeForeignJob: never true: read?.ok === true"
  kind: gap
  reason: No test reads the pods of a Job in another namespace to find that it succeeded.

- file: src/rollout/stages/drain/evict.ts
  name: "drainNode: never true: budgetsUnread === undefined"
  kind: gap
  reason: No test checks that a protected drain uses the budgets that it has read.

- file: src/rollout/stages/drain/evict.ts
  name: "drainNode: negated: options.disableEviction === true"
  kind: gap
  reason: No test checks that `disableEviction` decides whether a budget sets the pace of a protected drain.

- file: src/rollout/stages/drain/evict.ts
  name: "withoutReplacement: never true: why === undefined"
  kind: gap
  reason: No test has a budget that blocks the eviction of a detached pod which has a replacement.

- file: src/rollout/stages/drain/evict.ts
  name: "evictPods: left out: reconcile.wakeAt(retryAt)"
  kind: gap
  reason: No test depends on the reconcile that is requested for the retry of a refused eviction.

- file: src/rollout/stages/drain/list-pods.ts
  name: "listDrainPods: bound moved: limits.at < view.at - BUDGETS_MAX_LAG_MS"
  kind: gap
  reason: No test has budgets that lag behind the pods by exactly the limit.

- file: src/rollout/stages/drain/obstacles.ts
  name: "endedBy: never true: isLasting(obstacle) && timers.elapsed('neverEvictable', uid, LASTING_MS)"
  kind: gap
  reason: No test waits a minute for a budget that never allows an eviction.

- file: src/rollout/stages/drain/protect.ts
  name: "protectWorkloads: always true: (pace.next === 'Interrupt' || pods.some(hasClaims))"
  kind: gap
  reason: No test checks that a pod without volume claims is evicted while a workload on its node is still moving.

- file: src/rollout/stages/drain/protect.ts
  name: "protectWorkloads: always true: pace.next === 'Interrupt'"
  kind: equivalent
  reason: An `Evict` move has no `why`, so the only reader of `unreplaced` gets undefined either way.

- file: src/rollout/stages/drain/protect.ts
  name: "protectWorkloads: left out: unreplaced.set(pod, pace.why)"
  kind: gap
  reason: No test has a budget that blocks the eviction of a detached pod which has no replacement.

- file: src/rollout/stages/drain/protect.ts
  name: "protectWorkloads: never true: pace.next === 'Interrupt' && tally.ready <= pods.length"
  kind: gap
  reason: No test checks the WorkloadInterrupted warning for a workload that loses its last Ready pod.

- file: src/rollout/stages/drain/protect.ts
  name: "readGroups: never true: answer?.ok !== true || answer.at < drain.since"
  kind: gap
  reason: No test checks that a drain holds a workload's pods until it has read the workload after the cordon.

- file: src/rollout/stages/drain/protect.ts
  name: "baselineOf: always true: isPodServing(pod, reconcile) && pod.condition.is === 'Ready'"
  kind: gap
  reason: No test drains a workload that already has a pod that is not Ready, or one on a node that is not Ready.

- file: src/rollout/stages/drain/protect.ts
  name: "warnOnce: left out: reconcile.step(subject, warnings(node, rollout, reason, `${workloadText(id)} ${what}`))"
  kind: gap
  reason: No test checks the WorkloadInterrupted or WorkloadNotProtected warning.

- file: src/rollout/stages/drain/room.ts
  name: "requireRoomForPods: never true: rollout.plan.spec.drain === undefined"
  kind: gap
  reason: No test checks that a protected Plan without a drain does not wait for a place for its pods.

- file: src/rollout/stages/drain/room.ts
  name: "requireRoomForPods: always true: !isAvailable(node) || skipsDrain(rollout, node, reconcile)"
  kind: gap
  reason: No test checks that a node waits while the only other place for its pods is being upgraded.

- file: src/rollout/stages/drain/room.ts
  name: "requireRoomForPods: always true: other !== node"
  kind: gap
  reason: No test checks that a node does not count as a place for its own pods.

- file: src/rollout/stages/drain/room.ts
  name: "requireRoomForPods: always true: nodes.some((other) => isAvailable(other) && isDestination(other) && !isOnItsWay(other, reconcile))"
  kind: gap
  reason: No test checks that a node waits while the only other place for its pods is being upgraded.

- file: src/rollout/stages/drain/room.ts
  name: "requireRoomForPods: never true: nodes.some((other) => isAvailable(other) && isDestination(other) && !isOnItsWay(other, reconcile))"
  kind: gap
  reason: No test checks that a second protected drain starts while a third node can run its pods.

- file: src/rollout/stages/drain/skip.ts
  name: "keepsMinorVersion: always true: running !== undefined"
  kind: gap
  reason: No test rolls back a node whose kubelet version cannot be parsed.

- file: src/rollout/stages/drain/skip.ts
  name: "onlyRestartsService: always true: kubernetesUpgrade && rebootSeconds === undefined"
  kind: gap
  reason: No test asks whether a script or a Plan that announces a reboot may skip the drain.

- file: src/rollout/stages/draining.ts
  name: "reconsiderSkippedDrain: always true: !skipsDrain(visit.rollout, visit.node, reconcile)"
  kind: gap
  reason: No test visits a claimed node whose drain stays skipped.

- file: src/rollout/stages/draining.ts
  name: "requireDrained: left out: reconcile.step(`undrained ${node.name}`, [nodeEvent(node, rollout.key, 'Normal', 'DrainSkipped', message)])"
  kind: gap
  reason: No test reaches the DrainSkipped event.

- file: src/rollout/stages/draining.ts
  name: "requireDrained: always true: reconcile.timers.isNew('drainIncomplete', claim)"
  kind: gap
  reason: No test checks that the DrainIncomplete warning is not repeated.

- file: src/rollout/stages/failed.ts
  name: "hasSucceededAfterAll: negated: compareToTarget(node.kubeletVersion, target) === 0"
  kind: gap
  reason: No test checks that a node that failed with NetworkBroken recovers only at the target version.

- file: src/rollout/stages/image-pull.ts
  name: "isPodAccepted: negated: reason === found.reason"
  kind: gap
  reason: No test has a failed dry run on a Plan that already has a blocker.

- file: src/rollout/stages/jobs/apply-job.ts
  name: "applyJob: never true: supervisor === undefined"
  kind: gap
  reason: No test checks that the pod of an unsupervised Job gets no toleration for a node that is not Ready.

- file: src/rollout/stages/jobs/apply-job.ts
  name: "withAttempt: never true: attempt.claim === undefined"
  kind: gap
  reason: It adds an annotation with the value undefined, which no test tells from a missing one.

- file: src/rollout/stages/jobs/apply-job.ts
  name: "withRollbackAllowed: negated: added.name === name"
  kind: gap
  reason: No test rolls back with a Plan that sets variables of its own.

- file: src/rollout/stages/jobs/failing-pods.ts
  name: "removalText: never true: ranContainer"
  kind: wording
  reason: The message says that the kubelet did not run the pod, instead of that it evicted it.

- file: src/rollout/stages/jobs/prepare-job.ts
  name: "backupJob: never true: job?.spec === undefined || pod === undefined"
  kind: gap
  reason: No test asks for the backup Job of a Plan that has no container for it.

- file: src/rollout/stages/jobs/prepare-job.ts
  name: "backupJob: never true: job?.spec === undefined"
  kind: equivalent
  reason: The pod is undefined whenever the spec is. The check narrows the type.

- file: src/rollout/stages/jobs/supervised-pod.ts
  name: "payloadCommand: always true: bundle === undefined"
  kind: gap
  reason: No test builds a supervised pod from a bundle.

- file: src/rollout/stages/jobs/supervised-pod.ts
  name: "pullSecretsOf: never true: added.length === 0"
  kind: gap
  reason: No test checks that a pod without pull secrets has no such field.

- file: src/rollout/stages/jobs/unscheduled-pods.ts
  name: "unscheduledBlocker: always true: rollout === undefined"
  kind: gap
  reason: No test checks that a taint which keeps a pod from being scheduled is reported as UntoleratedTaint.

- file: src/rollout/stages/member-backup.ts
  name: "requireMemberBackup: never true: work.memberBackupAt !== undefined"
  kind: gap
  reason: No test reconciles a server after its member's backup.

- file: src/rollout/stages/member-backup.ts
  name: "requireMemberBackup: never true: member === undefined"
  kind: gap
  reason: No test has split roles without a Ready etcd member.

- file: src/rollout/stages/member-backup.ts
  name: "requireMemberBackup: always true: obstacle !== undefined"
  kind: gap
  reason: No test has a member's backup Job that runs.

- file: src/rollout/stages/member-backup.ts
  name: "requireMemberBackup: never true: obstacle !== undefined"
  kind: gap
  reason: No test has a member's backup Job that meets an obstacle.

- file: src/rollout/stages/outcomes.ts
  name: "fail: always true: job.uid === work.jobUID"
  kind: gap
  reason: No test fails a script's node with a complete Job other than the recorded one.

- file: src/rollout/stages/outcomes.ts
  name: "releaseUndrained: always true: how === 'Release'"
  kind: wording
  reason: The DrainTimeout event of a quarantined node says that it is postponed. Its record and cordon are the same.

- file: src/rollout/stages/pick-nodes.ts
  name: "occupySlot: never true: again.has(node)"
  kind: gap
  reason: No test depends on the count of free slots for retries in a Plan without a policy.

- file: src/rollout/stages/preflight-job.ts
  name: "obstacleOf: never true: error === undefined || !timers.elapsed('pullErrors', job.uid, PULL_ERRORS_MS)"
  kind: gap
  reason: No test has a running check Job that pulls its image in time.

- file: src/rollout/stages/preflight.ts
  name: "requireCordoned: always true: released === undefined"
  kind: gap
  reason: No test checks that the work is not recorded again after a blocked node is released.

- file: src/rollout/stages/preflight.ts
  name: "requireSnapshotTaken: always true: found === undefined"
  kind: gap
  reason: No test has a claimed server whose own snapshot is missing.

- file: src/rollout/stages/preflight.ts
  name: "requireSnapshotTaken: left out: visit.work = rest"
  kind: gap
  reason: No test checks that the mark is removed once the snapshot exists.

- file: src/rollout/stages/probing.ts
  name: "needsBaseline: always true: isLinuxMachine(visit.node)"
  kind: gap
  reason: No test checks that a Windows or virtual node gets no baseline probe.

- file: src/rollout/stages/probing.ts
  name: "startBaselineProbe: left out: takeBaseline(visit, undefined, reconcile)"
  kind: gap
  reason: No test checks that the baseline probe starts before the stage that waits for it.

- file: src/rollout/stages/probing.ts
  name: "requireNetworkVerified: always true: unchecked === undefined"
  kind: gap
  reason: No test checks that a probe after the upgrade records what it could not check.

- file: src/rollout/stages/probing.ts
  name: "requireNetworkVerified: left out: reconcile.timers.since('waitsForEnd', key)"
  kind: gap
  reason: No test has a node that becomes unavailable again while its probe is pending.

- file: src/rollout/stages/release-images.ts
  name: "checkCluster: always true: found.is === 'Pending'"
  kind: wording
  reason: Only the number of nodes in the message changes, between the pass of the check and its storage.

- file: src/rollout/stages/returning.ts
  name: "hasReturned: always true: !waitsForOtherCordon"
  kind: gap
  reason: No test checks that a node releases its slot when a moved pod has no place because of another cordon.

- file: src/rollout/stages/spare-dns.ts
  name: "requireSpareDNS: always true: tally?.isAddOn !== true || tally.desired !== 1 || tally.surgeObstacle !== undefined"
  kind: gap
  reason: No test checks that the only CoreDNS pod of K3s is detached before the first server upgrades.

- file: src/rollout/stages/spare-dns.ts
  name: "requireSpareDNS: always true: detaching === 'Unknown'"
  kind: gap
  reason: No test checks that the CoreDNS pod is detached once it and the budgets have been read.

- file: src/rollout/stages/spare-dns.ts
  name: "detachingOf: always true: pod === undefined"
  kind: gap
  reason: No test checks that a CoreDNS pod which is found on its node is detached, or refused by its budget.

- file: src/rollout/stages/spare-dns.ts
  name: "detachingOf: never true: pod === undefined"
  kind: gap
  reason: No test has a CoreDNS pod that is missing from the list of its node's pods.

- file: src/rollout/stages/spare-dns.ts
  name: "mayChangeManifests: always true: parseVersion(node.kubeletVersion)?.distribution !== 'k3s'"
  kind: gap
  reason: No test checks that a K3s server waits for a spare CoreDNS pod.

- file: src/rollout/stages/standby.ts
  name: "pendingStandbyMs: never true: !changedVersion(work)"
  kind: gap
  reason: No test checks that supervised work which changes no version does not wait for the standby.

- file: src/rollout/stages/supervising.ts
  name: "requireSupervisionDecided: always true: isStillValid(work.supervision, visit, reconcile)"
  kind: gap
  reason: No test changes the policy or the image after the decision.

- file: src/rollout/stages/supervising.ts
  name: "isStillValid: always true: supervision.image === payloadImageOf(reconcile)?.image"
  kind: gap
  reason: No test changes the controller's image after the decision.

- file: src/rollout/stages/supervising.ts
  name: "handleCheck: never true: progress.is === 'running'"
  kind: gap
  reason: No test has a check Job that is still running.

- file: src/rollout/stages/supervising.ts
  name: "handleCheck: left out: addPayloadWarnings(visit, pods, reconcile)"
  kind: gap
  reason: No test has a check Job that reports warnings.

- file: src/rollout/stages/upgrading.ts
  name: "awaitJobInWatch: always true: read.value.pods.length === 0"
  kind: gap
  reason: No test has a Job that this leader never saw, that is gone, and whose pods remain.

- file: src/rollout/stages/upgrading.ts
  name: "limitToJobDeadline: never true: node.ready !== 'True' || atTarget"
  kind: gap
  reason: No test checks that `failsAt` may lie beyond the Job's deadline for a node that is not Ready or is at the target.

- file: src/rollout/stages/upgrading.ts
  name: "requireUpgraded: never true: operationOf(started.rollout?.plan, work) === 'rollback'"
  kind: wording
  reason: The message says "upgrade" instead of "roll back".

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
  reason: No test checks the announcement of a withdrawn intermediate version.

- file: src/rollout/status/conditions.ts
  name: "planStatus: never true: health === undefined"
  kind: gap
  reason: It adds the key `health` with the value undefined, which no test tells from a missing one.

- file: src/rollout/status/conditions.ts
  name: "resolvedCondition: always true: spec.version !== undefined"
  kind: gap
  reason: No test checks that LatestResolved has the reason Channel for a Plan without a version.

- file: src/rollout/status/conditions.ts
  name: "steppingText: never true: first?.reason === 'Stepping'"
  kind: wording
  reason: The condition's message gains the progress as a prefix. Its status and reason are the same.

- file: src/rollout/status/conditions.ts
  name: "kstatusConditions: always true: !stuck"
  kind: gap
  reason: No test checks that a stuck Plan keeps its kstatus conditions while it waits for a window.

- file: src/rollout/status/durations.ts
  name: "rememberDuration: always true: plan.spec.window === undefined"
  kind: gap
  reason: No test checks that durations are stored for a Plan whose only window is `spec.window`.

- file: src/rollout/status/health.ts
  name: "assessHealth: bound moved: now - activeAt >= ACTIVE_MS"
  kind: gap
  reason: No test reconciles at that very millisecond.

- file: src/rollout/status/health.ts
  name: "shownNotReturned: never true: watchOf(rollout, reconcile) === undefined"
  kind: gap
  reason: No test checks that `status.workloadsNotReturned` is absent once the health watch has ended.

- file: src/rollout/status/history.ts
  name: "historyOf: never true: work === undefined || work.hash === hash"
  kind: gap
  reason: No test has a known entry whose version differs from that of its current hash.

- file: src/rollout/status/notification-test.ts
  name: "testWebhooks: always true: !view.ok || view.testRequest === undefined || view.testRequest === recorded?.request"
  kind: gap
  reason: No test requests a test notification.

- file: src/rollout/status/notifications.ts
  name: "notificationsOf: always true: selected > 0"
  kind: gap
  reason: No test reaches RolloutComplete with a Plan that selects no node.

- file: src/rollout/status/notifications.ts
  name: "notificationsOf: never true: isRollback (3)"
  kind: wording
  reason: The text says "rollout" instead of "rollback".

- file: src/rollout/status/policy.ts
  name: "warnOnce: never true: spec.drain.engine === undefined"
  kind: gap
  reason: No test checks that a policy without `drain.engine` gets no DeprecatedField warning.

- file: src/rollout/status/qualified.ts
  name: "withRevocations: always true: !isOvertaken"
  kind: gap
  reason: No test has a second Plan that has begun a newer version.

- file: src/rollout/status/rollout-record.ts
  name: "writeHistory: always true: text !== undefined"
  kind: gap
  reason: No test checks that an unchanged history is not written.

- file: src/rollout/status/rollout-record.ts
  name: "updatedRecords: left out: records.push(continued(current, progress, reconcile))"
  kind: gap
  reason: No test reads the history that a reconcile writes.

- file: src/rollout/status/rollout-record.ts
  name: "currentOutcome: negated: applying.length + awaitingLabel.length === 0"
  kind: gap
  reason: No test checks the outcome of a record.

- file: src/rollout/status/rollout-record.ts
  name: "leftBehind: never true: isComplete"
  kind: gap
  reason: No test changes the target in the reconcile in which the last node finishes.

- file: src/rollout/status/soak.ts
  name: "withClock: bound moved: now - checkedAt >= recordingMs(soakMs)"
  kind: gap
  reason: No test checks the record at that very millisecond.

- file: src/rollout/status/supervision.ts
  name: "rememberSupervision: always true: notes === before"
  kind: gap
  reason: No test has a node that falls back to the stock script.

- file: src/rollout/status/supervision.ts
  name: "withNode: never true: notes.length < MAX_NOTES"
  kind: gap
  reason: No test has a node that falls back to the stock script.

- file: src/rollout/status/supervision.ts
  name: "supervisedCondition: always true: obstacle !== undefined"
  kind: gap
  reason: No test has a Plan that can be supervised.

- file: src/rollout/status/supervision.ts
  name: "limitOfRollback: never true: limit !== undefined"
  kind: wording
  reason: The status omits the sentence on the limits of the automatic rollback.

- file: src/rollout/status/upcoming.ts
  name: "upcomingOf: never true: !(channel.lacksRules || hasReleaseRules(rules.release))"
  kind: gap
  reason: No test checks that a Plan without release rules lists no upcoming releases.

- file: src/rollout/status/upcoming.ts
  name: "upcomingOf: always true: rollout.hash !== '' && wouldInstall(rollout)"
  kind: gap
  reason: No test checks that an installed target is not listed as upcoming.

- file: src/rollout/status/upcoming.ts
  name: "upcomingOf: always true: outlook === undefined"
  kind: gap
  reason: No test checks the entries of `status.upcoming`.

- file: src/rollout/status/upcoming.ts
  name: "outlookOf: negated: release.version !== targetOf(rollout)"
  kind: gap
  reason: No test checks which blockers hold back an upcoming release that is newer than the target.

- file: src/rollout/status/upcoming.ts
  name: "outlookOf: bound moved: opensAt <= wall"
  kind: gap
  reason: No test checks that a release which can start now is not listed as upcoming.

- file: src/rollout/status/upcoming.ts
  name: "firstClaimFrom: negated: version === targetOf(rollout)"
  kind: gap
  reason: No test checks that an urgent start lifts the window only for the target in `status.upcoming`.

- file: src/rollout/status/write.ts
  name: "eventsOf: always true: changed"
  kind: gap
  reason: No test checks that the Validated event is not repeated while the condition is unchanged.

- file: src/rollout/status/write.ts
  name: "eventsOf: always true: condition.reason === 'Complete'"
  kind: gap
  reason: No test checks that a new version does not repeat the event of an unchanged, incomplete Plan.

- file: src/rollout/supervision/obstacles.ts
  name: "fallbackBan: never true: evidenceOn(node) === 'Refused'"
  kind: gap
  reason: No test has a node whose checks have refused the release before.

- file: src/rollout/supervision/obstacles.ts
  name: "fallbackBan: never true: work?.deletions !== undefined && work.supervision?.state !== 'Unsupervised'"
  kind: gap
  reason: No test meets an obstacle after a supervised Job was deleted.

- file: src/rollout/workloads/detach.ts
  name: "reattach: never true: answer?.ok !== true || answer.at < since"
  kind: gap
  reason: No test checks that a detached pod is returned or forgotten only after a new, successful read of its workload.

- file: src/rollout/workloads/detach.ts
  name: "reattach: bound moved: answer.at < since"
  kind: gap
  reason: No test reads the workload in the very millisecond in which the detachment ends.

- file: src/rollout/workloads/detach.ts
  name: "reattach: always true: isFinal"
  kind: gap
  reason: No test checks that a workload without detached pods is read again, in case a patch arrives late.

- file: src/rollout/workloads/detach.ts
  name: "reattach: never true: isOutOfTraffic(pod, reconcile) && !isSent"
  kind: gap
  reason: No test checks that a retired pod is deleted once it is out of traffic.

- file: src/rollout/workloads/late-failures.ts
  name: "lateFailureOf: never true: first === undefined || !failing.every(isNewOnUpgradedNode)"
  kind: gap
  reason: No test has a short workload with no crashing pod, or with one that is old or on a node that was not upgraded.

- file: src/rollout/workloads/pace.ts
  name: "paceOf: negated: node.name === drain.node.name"
  kind: gap
  reason: No test checks which of two drains moves the pods of a shared workload first.

- file: src/rollout/workloads/pace.ts
  name: "paceOf: never true: replacements.are === 'NotNeeded'"
  kind: gap
  reason: No test checks that the last pod of a workload that lacks none is detached or interrupted.

- file: src/rollout/workloads/pace.ts
  name: "paceOf: always true: ahead.some((move) => mayBringPodsBack(move, reconcile))"
  kind: gap
  reason: No test checks that a drain continues when a replacement has no place and no earlier node can bring one back.

- file: src/rollout/workloads/pace.ts
  name: "paceOf: always true: hasWaitedInDoubt(`${drain.node.uid} ${tally.id}`, reconcile)"
  kind: gap
  reason: No test checks that a drain waits two minutes before it interrupts a workload whose replacement may depend on it.

- file: src/rollout/workloads/pace.ts
  name: "countOthers: never true: ahead.some(({ node, work }) => node.name === name && work.startedAt === undefined)"
  kind: gap
  reason: No test checks that the pods on a node whose drain goes first count as leaving.

- file: src/rollout/workloads/pace.ts
  name: "paceOfLastPod: always true: other.node !== node.name"
  kind: gap
  reason: No test checks that a workload's last pod is interrupted at once when its only new pod is on the drained node.

- file: src/rollout/workloads/pace.ts
  name: "dependencyOnDrain: always true: waiting !== undefined"
  kind: gap
  reason: No test has a drain that waits for a replacement which needs no volume in use on the node.

- file: src/rollout/workloads/pace.ts
  name: "dependencyOnDrain: never true: talliesOn(node, reconcile).some(isDownUntilUncordon)"
  kind: gap
  reason: No test has a replacement that is not Ready while another workload is down until the uncordon.

- file: src/rollout/workloads/replace-first.ts
  name: "budgetObstacle: never true: another !== undefined"
  kind: gap
  reason: No test asks whether a pod with two budgets may run twice.

- file: src/rollout/workloads/shortfalls.ts
  name: "rememberShortfalls: never true: rollout.hash === '' || rollout.rules.problem !== undefined"
  kind: gap
  reason: No test checks that stored shortfalls stay while the Plan has no version or an unreadable policy.

- file: src/rollout/workloads/shortfalls.ts
  name: "nextShortfalls: never true: state.health === undefined"
  kind: gap
  reason: No test has a protected Plan with no unfinished node and no health state.

- file: src/rollout/workloads/stalls.ts
  name: "storedStalls: never true: (hash !== '' && stored.hash !== hash)"
  kind: gap
  reason: No test checks that a new version forgets the stalled and accepted workloads.

- file: src/rollout/workloads/stalls.ts
  name: "stateText: never true: answer?.ok === false"
  kind: wording
  reason: The message says that the workload is being checked, instead of why it cannot be read.

- file: src/rollout/workloads/stalls.ts
  name: "rememberStalls: always true: rollout.hash === '' || rollout.rules.problem !== undefined"
  kind: gap
  reason: No test checks that a stalled workload is stored in the Plan.

- file: src/rollout/workloads/stalls.ts
  name: "rememberStalls: never true: rollout.hash === '' || rollout.rules.problem !== undefined"
  kind: gap
  reason: No test checks that stored stalls stay while the Plan has no version or an unreadable policy.

- file: src/rollout/workloads/stalls.ts
  name: "rememberStalls: always true: isSameWhenStored(next, rollout.state.workloads)"
  kind: gap
  reason: No test checks that a change in the stalled workloads is stored in the Plan.

- file: src/rollout/workloads/tally.ts
  name: "tallyOf: never true: answer.value.state !== 'Present'"
  kind: gap
  reason: No test counts the pods of a workload that is gone or that Drover may not read.

- file: src/rollout/workloads/tally.ts
  name: "replacementsOf: never true: missing <= 0"
  kind: gap
  reason: No test checks that a workload with all its pods Ready needs no replacement.

- file: src/rollout/workloads/tally.ts
  name: "replacementsOf: never true: crashesOnTarget(id, reconcile)"
  kind: gap
  reason: No test checks that a workload which crashes on the target also counts failing pods from before the current drain.

- file: src/rollout/workloads/tally.ts
  name: "replacementsOf: negated: node.name === pod.node"
  kind: gap
  reason: No test checks that only a pod terminating on a drained node keeps a replacement from counting as unplaced.

- file: src/rollout/workloads/tally.ts
  name: "replacementsOf: never true: isStarting"
  kind: gap
  reason: No test has one replacement that is starting while enough others have no place.
