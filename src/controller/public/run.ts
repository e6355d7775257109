/** The whole controller, for the commands that run one. */
export { newHealth, runController } from '../run.ts'
