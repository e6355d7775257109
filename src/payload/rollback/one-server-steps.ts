/** The steps of rollback.txt that repair one server and lose no data, the gentlest first. */
import { ANNOTATION_UNMANAGED } from '../../api/releases/crd-hazard.ts'
import type { OneWayReason } from '../../api/releases/reversibility.ts'
import { formatTime } from '../../base/clock.ts'
import type { Datastore } from '../find/find-datastore.ts'
import { type Journal, LOCK } from '../journal/journal.ts'
import type { PayloadOptions } from '../options.ts'
import { holdChartsCommands } from './held-charts.ts'
import { oneWayReasons } from './one-way.ts'
import { restoreScriptCall } from './restore-script.ts'
import { inSequence, restartOldRelease } from './rollback-commands.ts'

export interface ManualStep {
  readonly text: readonly string[]
  readonly command: string
}

export function oneServerSteps(
  journal: Journal,
  datastore: Datastore,
  options: PayloadOptions,
): readonly ManualStep[] {
  return [
    waitStep(journal, options),
    binaryStep(journal, datastore),
    ...(datastore.kind === 'Etcd' ? [rejoinStep(journal)] : []),
  ]
}

function waitStep({ updatedAt, from, to }: Journal, options: PayloadOptions): ManualStep {
  const verdictAt = Date.parse(updatedAt) + Math.max(options.maxWaitMs, options.timeoutMs)
  return {
    text: [
      `Wait while Drover is still working. It decides by about ${formatTime(verdictAt)}, and usually much sooner.`,
      options.rollback
        ? `If ${to.version} does not start, Drover puts ${from.version} back by itself wherever that is safe.`
        : 'It will not roll back by itself, because --no-rollback is set.',
      'If you stop the service or change the binary, Drover leaves the rest to you.',
    ],
    command: `flock -n ${LOCK} echo 'Drover has finished' || echo 'Drover is still working'`,
  }
}

function binaryStep(journal: Journal, datastore: Datastore): ManualStep {
  const change = { from: journal.from.version, to: journal.to.version }
  const conditions = oneWayReasons(change, datastore).flatMap((reason) =>
    conditionFor(reason, journal),
  )
  return {
    text: [
      `Put ${journal.from.version} back on this server. The other servers keep running.`,
      ...(conditions.length === 0 ? ['No data is lost.'] : conditions),
    ],
    command: inSequence(...holdChartsCommands(journal), restartOldRelease(journal)),
  }
}

function conditionFor(reason: OneWayReason, { to }: Journal): readonly string[] {
  switch (reason.kind) {
    case 'KubernetesMinor':
      return [
        `This is safe only if this server's API server has never served with ${to.version}.`,
        "Drover does it by itself if it can verify that, and that etcd's cluster version is unchanged.",
        'Otherwise repair the new release, or replace this server. Neither needs a restore while the other servers work.',
      ]
    case 'EtcdMinor':
      return [
        `This works only while another member still runs etcd ${reason.from}, or if etcd ${reason.to} never started here. Otherwise restore the cluster.`,
      ]
    case 'BundledCrd':
      return [
        `The file ${reason.manifest}.skip keeps the newer chart ${reason.chart}. The older one would delete CRDs with their objects.`,
        `Before any other old server restarts, run: kubectl -n kube-system annotate helmcharts.helm.cattle.io ${reason.chart} ${ANNOTATION_UNMANAGED}=true`,
      ]
  }
}

/** etcd refuses a second member of one node (`join` in K3s' pkg/etcd/etcd.go, and member_controller.go). */
function rejoinStep(journal: Journal): ManualStep {
  const { distribution, from } = journal
  return {
    text: [
      'If the previous step was safe but etcd still does not start here, rejoin this member. It gets its data from the others.',
      'Do this only while the other servers answer kubectl. First remove the old member, from your computer:',
      `"kubectl annotate node <NODE> etcd.${distribution}.cattle.io/remove=true". ADDRESS is that of a healthy server.`,
      `Once the node is Ready, run "${restoreScriptCall(from.version, 'joined')}".`,
    ],
    command: inSequence(
      ...holdChartsCommands(journal),
      `${restoreScriptCall(from.version, 'join')} <ADDRESS>`,
    ),
  }
}
