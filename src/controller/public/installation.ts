/** What commands need to install, inspect and remove a controller. */
export { releaseAllNodes } from '../release-all.ts'
export { covers } from '../setup/install-crds.ts'
export { requireSupportedKubernetes } from '../setup/kubernetes-version.ts'
export { neededPermissions } from '../setup/permissions.ts'
export { readLeaderDefaults, withLeaderDefaults } from '../setup/published-settings.ts'
export { findStillRunning, isLiveReplica } from '../setup/replaced-controllers.ts'
export { missingPermissions } from '../setup/self-check.ts'
export { uninstall } from '../uninstall.ts'
