/**
 * Ends this process when it hangs. A write to a terminal blocks as soon as nobody reads it any
 * more, and so for good when the connection of `kubectl exec -it` is lost: no error and no end of
 * input tells of it. In the controller's pod, what is left would keep its memory.
 */
import { Worker } from 'node:worker_threads'

const WORKER = `
const { parentPort, workerData: limitMs } = require('node:worker_threads')
const end = setTimeout(() => process.kill(process.pid, 'SIGKILL'), limitMs)
parentPort.on('message', () => end.refresh())
`

/** Returns what has to be called before each `limitMs` is over. */
export function startWatchdog(limitMs: number): () => void {
  const worker = new Worker(WORKER, { eval: true, workerData: limitMs })
  worker.unref()
  return () => worker.postMessage('')
}
