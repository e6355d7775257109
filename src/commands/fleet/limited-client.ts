/** Reads from a cluster that may send anything, in a process that serves other clusters too. */
import { DroverError } from '../../base/errors.ts'
import type { Process, Transport } from '../../base/process.ts'
import { type Client, createClient } from '../../kube/client/client.ts'

const MIB = 1024 * 1024

/** etcd stores no object above 1.5 MiB. Parsed, dense JSON takes about 25 times its size. */
const MAX_RESPONSE_BYTES = 2 * MIB
const MAX_TOTAL_BYTES = 4 * MIB
const MAX_REQUESTS = 50

/** The limits apply to all requests of the client together, so create one for each read. */
export function limitedClient(process: Process, signal: AbortSignal): Client {
  let requests = 0
  let bytes = 0
  const transport: Transport = {
    async send(request, inTime) {
      requests += 1
      if (requests > MAX_REQUESTS) throw tooMuch(`${MAX_REQUESTS} pages`)
      const limited = { ...request, maxBytes: MAX_RESPONSE_BYTES }
      const response = await process.transport.send(limited, inTime)
      bytes += JSON.stringify(response.body).length
      if (bytes > MAX_TOTAL_BYTES) throw tooMuch(`${MAX_TOTAL_BYTES / MIB} MiB`)
      return response
    },
    watch: (request, inTime) => process.transport.watch(request, inTime),
  }
  return createClient({ ...process, transport }, { signal })
}

const tooMuch = (limit: string): DroverError =>
  new DroverError('BadAnswer', `the cluster's Plans take more than ${limit}`, { retry: 'never' })
