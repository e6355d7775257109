/** How the controller selects a RolloutPolicy and reads its rules, for commands. */
export { type Calendar, nextOpen, windowFaults } from '../policy/calendar.ts'
export { type ControllerDefaults, droppedSafeguards } from '../policy/dropped-safeguards.ts'
export { firstLongEnoughOpening, openingFrom, openingsOf } from '../policy/openings.ts'
export { namesPlan, policyInForce } from '../policy/restart-rules.ts'
export {
  calendarOf,
  defaultRules,
  isRolledBack,
  policyFaults,
  type Rules,
  rulesFor,
  whyBlocked,
} from '../policy/rules.ts'
export {
  canMatch,
  DEFAULT_POLICY,
  metadataOf,
  type Selected,
  selectPolicy,
} from '../policy/select.ts'
