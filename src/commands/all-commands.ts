/** All commands, in the groups and the order of `drover --help`. */
import type { Commands } from '../cli/command.ts'
import { ABORT_DEFINITION } from './abort/definition.ts'
import { APPROVE_DEFINITION } from './approve/definition.ts'
import { CHANNEL_DEFINITION } from './channel/definition.ts'
import { CHECK_DEFINITION } from './check/definition.ts'
import { COMPLETION_DEFINITION } from './completion/definition.ts'
import { CONTROLLER_DEFINITION } from './controller/definition.ts'
import { DEMO_DEFINITION } from './demo/definition.ts'
import { EXPLAIN_DEFINITION } from './explain/definition.ts'
import { HISTORY_DEFINITION } from './history/definition.ts'
import { HOLD_DEFINITION } from './hold/definition.ts'
import { HOLDS_DEFINITION } from './holds/definition.ts'
import { INSTALL_DEFINITION } from './install/definition.ts'
import { LOGS_DEFINITION } from './logs/definition.ts'
import { PAUSE_DEFINITION } from './pause/definition.ts'
import { PAYLOAD_DEFINITION } from './payload/definition.ts'
import { REHEARSE_DEFINITION } from './rehearse/definition.ts'
import { RELEASE_DEFINITION } from './release/definition.ts'
import { REPORT_DEFINITION } from './report/definition.ts'
import { RESTART_DEFINITION } from './restart/definition.ts'
import { RESUME_DEFINITION } from './resume/definition.ts'
import { RETRY_DEFINITION } from './retry/definition.ts'
import { ROLLBACK_DEFINITION } from './rollback/definition.ts'
import { SANDBOX_DEFINITION } from './sandbox/definition.ts'
import { SIMULATE_DEFINITION } from './simulate/definition.ts'
import { START_DEFINITION } from './start/definition.ts'
import { STATUS_DEFINITION } from './status/definition.ts'
import { TEST_NOTIFY_DEFINITION } from './test-notify/definition.ts'
import { UNINSTALL_DEFINITION } from './uninstall/definition.ts'
import { UPGRADE_DEFINITION } from './upgrade/definition.ts'
import { VALIDATE_DEFINITION } from './validate/definition.ts'
import { VERSION_DEFINITION } from './version/definition.ts'
import { VIEW_DEFINITION } from './view/definition.ts'

export const GROUPS: Readonly<Record<string, Commands>> = {
  'Upgrade a cluster': {
    install: { ...INSTALL_DEFINITION, load: () => import('./install/run.ts') },
    check: { ...CHECK_DEFINITION, load: () => import('./check/run.ts') },
    validate: { ...VALIDATE_DEFINITION, load: () => import('./validate/run.ts') },
    rehearse: { ...REHEARSE_DEFINITION, load: () => import('./rehearse/run.ts') },
    upgrade: { ...UPGRADE_DEFINITION, load: () => import('./upgrade/run.ts') },
    rollback: { ...ROLLBACK_DEFINITION, load: () => import('./rollback/run.ts') },
    restart: { ...RESTART_DEFINITION, load: () => import('./restart/run.ts') },
  },
  'Follow a rollout': {
    status: { ...STATUS_DEFINITION, load: () => import('./status/run.ts') },
    view: { ...VIEW_DEFINITION, load: () => import('./view/run.ts') },
    explain: { ...EXPLAIN_DEFINITION, load: () => import('./explain/run.ts') },
    logs: { ...LOGS_DEFINITION, load: () => import('./logs/run.ts') },
    history: { ...HISTORY_DEFINITION, load: () => import('./history/run.ts') },
    report: { ...REPORT_DEFINITION, load: () => import('./report/run.ts') },
  },
  'Control a rollout': {
    pause: { ...PAUSE_DEFINITION, load: () => import('./pause/run.ts') },
    resume: { ...RESUME_DEFINITION, load: () => import('./resume/run.ts') },
    start: { ...START_DEFINITION, load: () => import('./start/run.ts') },
    approve: { ...APPROVE_DEFINITION, load: () => import('./approve/run.ts') },
    retry: { ...RETRY_DEFINITION, load: () => import('./retry/run.ts') },
    abort: { ...ABORT_DEFINITION, load: () => import('./abort/run.ts') },
    hold: { ...HOLD_DEFINITION, load: () => import('./hold/run.ts') },
    release: { ...RELEASE_DEFINITION, load: () => import('./release/run.ts') },
    holds: { ...HOLDS_DEFINITION, load: () => import('./holds/run.ts') },
  },
  'Try Drover without a cluster': {
    demo: { ...DEMO_DEFINITION, load: () => import('./demo/run.ts') },
    sandbox: { ...SANDBOX_DEFINITION, load: () => import('./sandbox/run.ts') },
  },
  'Other commands': {
    'test-notify': { ...TEST_NOTIFY_DEFINITION, load: () => import('./test-notify/run.ts') },
    uninstall: { ...UNINSTALL_DEFINITION, load: () => import('./uninstall/run.ts') },
    controller: { ...CONTROLLER_DEFINITION, load: () => import('./controller/run.ts') },
    channel: { ...CHANNEL_DEFINITION, load: () => import('./channel/run.ts') },
    payload: { ...PAYLOAD_DEFINITION, load: () => import('./payload/run.ts') },
    simulate: { ...SIMULATE_DEFINITION, load: () => import('./simulate/run.ts') },
    completion: { ...COMPLETION_DEFINITION, load: () => import('./completion/run.ts') },
    version: { ...VERSION_DEFINITION, load: () => import('./version/run.ts') },
  },
}
