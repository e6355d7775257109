/** Streams a container's log line by line, and continues where a broken stream ended. */
import { linkedController } from '../../base/abort.ts'
import { type Clock, formatTime } from '../../base/clock.ts'
import { TransportError } from '../../base/errors.ts'
import type { Client } from '../../kube/client/client.ts'

/** A kubelet whose machine is off does not close its connections. */
const SILENCE_MS = 30_000
/** Longer lines are split, so that a log without line breaks cannot fill the memory. */
const MAX_LINE = 65_536
/** With `timestamps=true`, the kubelet starts each line with the time, in its own zone. */
const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d) /

/** Splits off the timestamp. `time` is in UTC with nanoseconds, so that times sort as text. */
function parseLine(line: string): { readonly time?: string; readonly text: string } {
  const [stamp = '', seconds, fraction = '', zone] = TIMESTAMP.exec(line) ?? []
  const ms = Date.parse(`${seconds}${zone}`)
  if (stamp === '' || Number.isNaN(ms)) return { text: line }
  const time = `${formatTime(ms).slice(0, -1)}.${fraction.padEnd(9, '0')}Z`
  return { time, text: line.slice(stamp.length) }
}

export interface ContainerLog {
  /**
   * Yields the lines that earlier calls have not yielded, in batches. With `follow`, it also ends
   * when the log has been silent for a while.
   */
  read(follow: boolean, signal: AbortSignal): AsyncGenerator<readonly string[]>
}

export function openContainerLog(
  client: Client,
  clock: Clock,
  source: { readonly path: string; readonly container: string; readonly tail: number | undefined },
): ContainerLog {
  const { path, container, tail } = source
  /** The newest timestamp so far, and how many lines have it. */
  let last: { readonly time: string; readonly lines: number } | undefined
  return {
    async *read(follow, signal) {
      const seen = last
      let repeated = 0
      let time = ''
      const unseen = (line: string): string[] => {
        const parsed = parseLine(line)
        time = parsed.time ?? time
        // `sinceTime` has only whole seconds, so the kubelet repeats some lines.
        if (seen !== undefined && time < seen.time) return []
        if (time === seen?.time && ++repeated <= seen.lines) return []
        if (time === last?.time) last = { time, lines: last.lines + 1 }
        else if (last === undefined || time > last.time) last = { time, lines: 1 }
        return [parsed.text]
      }
      const query: Record<string, string> = { container, timestamps: 'true' }
      if (follow) query['follow'] = 'true'
      if (seen?.time) query['sinceTime'] = seen.time.replace(/\.\d+/, '')
      else if (tail !== undefined) query['tailLines'] = String(tail)
      const { controller, unlink } = linkedController(signal)
      try {
        const chunks = await client.stream(path, { query, signal: controller.signal })
        try {
          for await (const lines of linesOf(untilSilent(chunks, clock, controller)))
            yield lines.flatMap(unseen)
        } catch (error) {
          if (!follow || !controller.signal.aborted || signal.aborted) throw error
        }
      } finally {
        unlink()
        controller.abort()
      }
    },
  }
}

/** The time that the consumer takes, such as a pager, does not count as silence. */
async function* untilSilent(
  chunks: AsyncIterable<string>,
  clock: Clock,
  request: AbortController,
): AsyncGenerator<string> {
  const startTimer = (): AbortController => {
    const timer = new AbortController()
    clock.sleep(SILENCE_MS, timer.signal).then(
      () => request.abort(new TransportError('Timeout', `no data for ${SILENCE_MS / 1000}s`)),
      () => undefined,
    )
    return timer
  }
  let timer = startTimer()
  try {
    for await (const chunk of chunks) {
      timer.abort('received')
      yield chunk
      timer = startTimer()
    }
  } finally {
    timer.abort('ended')
  }
}

async function* linesOf(chunks: AsyncIterable<string>): AsyncGenerator<string[]> {
  let rest = ''
  for await (const chunk of chunks) {
    const lines: string[] = []
    for (const [index, part] of chunk.split('\n').entries()) {
      if (index > 0) lines.push(rest)
      rest = index > 0 ? part : rest + part
      for (; rest.length > MAX_LINE; rest = rest.slice(MAX_LINE))
        lines.push(rest.slice(0, MAX_LINE))
    }
    yield lines
  }
  if (rest !== '') yield [rest]
}
