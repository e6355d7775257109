/**
 * Kills this process when it hangs. When the connection of `kubectl exec -it` is lost, a write to
 * the terminal blocks forever, without an error or an end of input. The leftover process would keep
 * using the memory of the controller's pod.
 */
import { Worker } from 'node:worker_threads'

const WORKER = `
const { parentPort, workerData: limitMs } = require('node:worker_threads')
const end = setTimeout(() => process.kill(process.pid, 'SIGKILL'), limitMs)
parentPort.on('message', () => end.refresh())
`

/** Returns a function that must be called at least every `limitMs`. */
export function startWatchdog(limitMs: number): () => void {
  const worker = new Worker(WORKER, { eval: true, workerData: limitMs })
  worker.unref()
  return () => worker.postMessage('')
}
