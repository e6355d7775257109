/** The controller's settings. Every command that connects to a cluster loads this. */
export { SETTINGS } from '../setup/settings-table.ts'
export { parseSettings } from '../setup/settings.ts'
