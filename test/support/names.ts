/** Names that most simulated clusters have. */

export const SERVERS = ['server-1', 'server-2', 'server-3']
export const AGENTS = ['agent-1', 'agent-2', 'agent-3']
export const PLANS = '/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans'
