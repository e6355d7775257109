import type { ImageProgram } from '../../src/sandbox/machines/model.ts'

/**
 * The pull pods of 9eaa453 run this command. It exists in no image, but the sandbox would run the
 * image's program instead.
 */
const PULL_ONLY = '/drover-pull-only'
const START_ERROR = 128

export function exceptInPullPods(program: ImageProgram): ImageProgram {
  return async (pod, machine, io) =>
    io.args[0] === PULL_ONLY ? START_ERROR : program(pod, machine, io)
}
