/** Reads from a cluster that may send anything, in a process that serves other clusters too. */
import { DroverError } from '../../base/errors.ts'
import type { Process, Transport } from '../../base/process.ts'
import { type Client, createClient } from '../../kube/client/client.ts'

const MIB = 1024 * 1024

/** etcd stores no object above 1.5 MiB. A longer list is read in smaller pages. */
const MAX_RESPONSE_BYTES = 2 * MIB

/** One cluster may use this share of the heap, or else what the channel's pod can spare. */
const HEAP_SHARE = 1 / 8
const MIN_MEMORY_BYTES = 100 * MIB

/** A list may have more pages than this only while they bring data. */
const FREE_REQUESTS = 50
const BYTES_PER_REQUEST = 4096

/** The limits apply to all requests of the client together, so create one for each read. */
export function limitedClient(process: Process, signal: AbortSignal, heapBytes = 0): Client {
  const maxMemory = Math.max(MIN_MEMORY_BYTES, heapBytes * HEAP_SHARE)
  let requests = 0
  let bytes = 0
  let memory = 0
  const transport: Transport = {
    async send(request, inTime) {
      if (requests >= FREE_REQUESTS + bytes / BYTES_PER_REQUEST) throw tooMuch(`${requests} pages`)
      requests += 1
      const limited = { ...request, maxBytes: MAX_RESPONSE_BYTES }
      const response = await process.transport.send(limited, inTime)
      const json = JSON.stringify(response.body)
      bytes += json.length
      memory += estimateMemory(json)
      if (memory > maxMemory) throw tooMuch(`${Math.round(maxMemory / MIB)} MiB of memory`)
      return response
    },
    watch: (request, inTime) => process.transport.watch(request, inTime),
  }
  return createClient({ ...process, transport }, { signal })
}

/** Up to two bytes, in an annotation and again in what is parsed from it. */
const CHARACTER_BYTES = 4

/** What an object, an array and a member add. A list of empty objects takes 25 times its size. */
const STRUCTURE_BYTES = new Map([
  ['{', 63],
  ['[', 63],
  [':', 32],
])

/** Strings count like the rest, because annotations hold JSON that is parsed later. */
function estimateMemory(json: string): number {
  let total = json.length * CHARACTER_BYTES
  for (const [mark, bytes] of STRUCTURE_BYTES)
    for (let at = json.indexOf(mark); at !== -1; at = json.indexOf(mark, at + 1)) total += bytes
  return total
}

const tooMuch = (limit: string): DroverError =>
  new DroverError('BadAnswer', `the cluster's Plans take more than ${limit}`, { retry: 'never' })
