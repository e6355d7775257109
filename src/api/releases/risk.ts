/** The form of a row in the table of known risks. */
import type { NodeSettings } from '../../kube/objects/node-settings.ts'
import type { Distribution } from './version.ts'

/** RKE2 and K3s have changed to each etcd version in releases with the same numbers. */
interface Release {
  readonly minor: number
  readonly patch: number
  readonly revision: number
}

export interface OldEtcd {
  readonly is: 'OldEtcd'
  /** The version that every member must have run before. */
  readonly needs: string
  /** For each minor version, the first release that has it. */
  readonly preparing: readonly Release[]
}

export interface SettingCondition {
  readonly is: 'Setting'
  /** Follows the problem in a message. It is unique, and stands for the row in a node's view. */
  readonly text: string
  readonly holds: (settings: NodeSettings) => boolean
}

export interface ChartCondition {
  readonly is: 'HelmChart'
  readonly name: RegExp
  /** Most clusters have such a chart, so it is assumed if the HelmCharts are unknown. */
  readonly isUsual: boolean
}

type RiskCondition =
  | OldEtcd
  | SettingCondition
  | ChartCondition
  /** A node has this option. See `optionKey`. */
  | { readonly is: 'Option'; readonly key: string }
  /** No API object shows it. The payload checks it on the machine. */
  | { readonly is: 'OnMachine' }

export interface KnownRisk<Condition extends RiskCondition = RiskCondition> {
  /** An upgrade has the risk if it crosses this Kubernetes v1 version. */
  readonly from: readonly [minor: number, patch?: number]
  /** For earlier minor versions that got the change too, their first patch with it. */
  readonly backports?: Readonly<Record<number, number>>
  /** An upgrade that starts at this earlier version, or after it, does not have the risk. */
  readonly safeFrom?: readonly [minor: number, patch: number]
  readonly lastMinor?: number | undefined
  readonly distribution?: Distribution
  readonly condition: Condition
  /** Only certain harm blocks. */
  readonly severity: 'Blocks' | 'Warns'
  /** Follows the name of the target version. */
  readonly problem: string
  readonly remedy: string
  readonly source: string
}
