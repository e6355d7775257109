/** The official client's types of Kubernetes objects, as the API server sends them. See ADR 0002. */
import type * as k8s from '@kubernetes/client-node'

/**
 * The official client parses times into Dates, and Drover keeps the strings. The client also renames
 * a few fields, such as `continue` to `_continue` and `x-kubernetes-…` to `x_kubernetes_…`. These
 * types leave them out, because the API server never sends such a name.
 */
type Wire<T> = T extends Date
  ? string
  : T extends (infer Item)[]
    ? Wire<Item>[]
    : T extends object
      ? { [K in keyof T as Exclude<K, Renamed>]: Wire<T[K]> }
      : T

type Renamed = `_${string}` | `x_kubernetes_${string}`

export type Affinity = Wire<k8s.V1Affinity>
export type ClusterRole = Wire<k8s.V1ClusterRole>
export type ClusterRoleBinding = Wire<k8s.V1ClusterRoleBinding>
export type Condition = Wire<k8s.V1Condition>
export type ConfigMap = Wire<k8s.V1ConfigMap>
export type Container = Wire<k8s.V1Container>
export type ContainerState = Wire<k8s.V1ContainerState>
export type ContainerStateTerminated = Wire<k8s.V1ContainerStateTerminated>
export type ContainerStatus = Wire<k8s.V1ContainerStatus>
export type CustomResourceDefinition = Wire<k8s.V1CustomResourceDefinition>
export type DaemonSet = Wire<k8s.V1DaemonSet>
export type Deployment = Wire<k8s.V1Deployment>
export type DeploymentSpec = Wire<k8s.V1DeploymentSpec>
export type DeploymentStrategy = Wire<k8s.V1DeploymentStrategy>
export type EnvFromSource = Wire<k8s.V1EnvFromSource>
export type EnvVar = Wire<k8s.V1EnvVar>
export type Event = Wire<k8s.CoreV1Event>
export type Job = Wire<k8s.V1Job>
export type JobCondition = Wire<k8s.V1JobCondition>
export type JobSpec = Wire<k8s.V1JobSpec>
export type JobStatus = Wire<k8s.V1JobStatus>
export type LabelSelector = Wire<k8s.V1LabelSelector>
export type LabelSelectorRequirement = Wire<k8s.V1LabelSelectorRequirement>
export type Lease = Wire<k8s.V1Lease>
export type LocalObjectReference = Wire<k8s.V1LocalObjectReference>
export type Namespace = Wire<k8s.V1Namespace>
export type NetworkPolicy = Wire<k8s.V1NetworkPolicy>
export type Node = Wire<k8s.V1Node>
export type NodeCondition = Wire<k8s.V1NodeCondition>
export type NodeList = Wire<k8s.V1NodeList>
export type NodeSelectorRequirement = Wire<k8s.V1NodeSelectorRequirement>
export type NodeSelectorTerm = Wire<k8s.V1NodeSelectorTerm>
export type NodeStatus = Wire<k8s.V1NodeStatus>
export type ObjectMeta = Wire<k8s.V1ObjectMeta>
export type OwnerReference = Wire<k8s.V1OwnerReference>
export type PersistentVolume = Wire<k8s.V1PersistentVolume>
export type Pod = Wire<k8s.V1Pod>
export type PodAffinityTerm = Wire<k8s.V1PodAffinityTerm>
export type PodCondition = Wire<k8s.V1PodCondition>
export type PodDisruptionBudget = Wire<k8s.V1PodDisruptionBudget>
export type PodSpec = Wire<k8s.V1PodSpec>
export type PodStatus = Wire<k8s.V1PodStatus>
export type PodTemplateSpec = Wire<k8s.V1PodTemplateSpec>
export type PolicyRule = Wire<k8s.V1PolicyRule>
export type Probe = Wire<k8s.V1Probe>
export type ReplicaSet = Wire<k8s.V1ReplicaSet>
export type ResourceRequirements = Wire<k8s.V1ResourceRequirements>
export type Role = Wire<k8s.V1Role>
export type RoleBinding = Wire<k8s.V1RoleBinding>
export type Secret = Wire<k8s.V1Secret>
export type SecurityContext = Wire<k8s.V1SecurityContext>
export type Service = Wire<k8s.V1Service>
export type ServiceAccount = Wire<k8s.V1ServiceAccount>
export type StatefulSet = Wire<k8s.V1StatefulSet>
export type Subject = Wire<k8s.RbacV1Subject>
export type Taint = Wire<k8s.V1Taint>
export type Toleration = Wire<k8s.V1Toleration>
export type Volume = Wire<k8s.V1Volume>
export type VolumeAttachment = Wire<k8s.V1VolumeAttachment>
export type VolumeMount = Wire<k8s.V1VolumeMount>
