/**
 * Drives a real Chromium over its DevTools protocol, which it speaks on a pipe: JSON messages that
 * end with a zero byte.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable, Writable } from 'node:stream'

const ANSWER_MS = 60_000

export interface Look {
  readonly width: number
  readonly height?: number
  readonly dark?: boolean
}

/** What a screen reader gets of an element. */
export interface Accessible {
  readonly role: string
  readonly name: string
}

export interface Tab {
  /** Calls a method of the protocol. */
  send<T>(method: string, params?: object): Promise<T>
  open(url: string, look: Look): Promise<void>
  /** The value of an expression in the page. Waits for a promise. */
  evaluate<T>(expression: string): Promise<T>
  /** Resolves when the expression is true. */
  until(expression: string): Promise<void>
  press(key: string): Promise<void>
  /** In the order in which they are read. */
  accessible(): Promise<readonly Accessible[]>
  /** Errors and violations of the Content-Security-Policy so far. */
  readonly complaints: readonly string[]
}

export interface Chromium {
  newTab(): Promise<Tab>
  close(): Promise<void>
}

interface Message {
  readonly id?: number
  readonly sessionId?: string
  readonly method?: string
  readonly params?: Readonly<Record<string, unknown>>
  readonly result?: unknown
  readonly error?: { readonly message: string }
}

type Send = <T>(method: string, params?: object, sessionId?: string) => Promise<T>

export function startChromium(): Chromium {
  const profile = mkdtempSync(join(tmpdir(), 'drover-chromium-'))
  const flags = [
    '--headless',
    // A container has neither the rights for a sandbox nor much shared memory.
    '--no-sandbox',
    '--disable-dev-shm-usage',
    '--disable-gpu',
    '--hide-scrollbars',
    '--no-first-run',
    '--remote-debugging-pipe',
    `--user-data-dir=${profile}`,
  ]
  const child = spawn('chromium', flags, { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] })
  const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()))
  const listeners = new Set<(message: Message) => void>()
  const send = speak(child, listeners)
  return {
    async newTab() {
      const { targetId } = await send<{ targetId: string }>('Target.createTarget', {
        url: 'about:blank',
      })
      const { sessionId } = await send<{ sessionId: string }>('Target.attachToTarget', {
        targetId,
        flatten: true,
      })
      return tabOf((method, params) => send(method, params, sessionId), sessionId, listeners)
    },
    async close() {
      await send('Browser.close').catch(() => child.kill('SIGKILL'))
      await ended
      rmSync(profile, { recursive: true, force: true, maxRetries: 5 })
    },
  }
}

function speak(child: ChildProcess, listeners: ReadonlySet<(message: Message) => void>): Send {
  const [, , , input, output] = child.stdio as unknown as readonly [
    null,
    null,
    null,
    Writable,
    Readable,
  ]
  const waiting = new Map<number, (message: Message) => void>()
  let rest = ''
  output.setEncoding('utf8').on('data', (data: string) => {
    const messages = (rest + data).split('\0')
    rest = messages.pop() ?? ''
    for (const message of messages.map((text) => JSON.parse(text) as Message)) {
      if (message.id === undefined) for (const listener of listeners) listener(message)
      else waiting.get(message.id)?.(message)
    }
  })
  // The answers that are missing then say it.
  input.on('error', () => undefined)
  let last = 0
  return async <T>(method: string, params: object = {}, sessionId?: string) => {
    const id = ++last
    const answer = await new Promise<Message>((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`Chromium did not answer ${method} within ${ANSWER_MS / 1000} s`)),
        ANSWER_MS,
      )
      waiting.set(id, (message) => {
        clearTimeout(timer)
        resolve(message)
      })
      input.write(
        `${JSON.stringify({ id, method, params, ...(sessionId === undefined ? {} : { sessionId }) })}\0`,
      )
    })
    waiting.delete(id)
    if (answer.error !== undefined) throw new Error(`${method}: ${answer.error.message}`)
    return answer.result as T
  }
}

async function tabOf(
  send: Tab['send'],
  sessionId: string,
  listeners: Set<(message: Message) => void>,
): Promise<Tab> {
  const complaints: string[] = []
  listeners.add(({ sessionId: of, method, params }) => {
    if (of === sessionId && ['Log.entryAdded', 'Runtime.exceptionThrown'].includes(method ?? ''))
      complaints.push(JSON.stringify(params))
  })
  await Promise.all(
    ['Page', 'Runtime', 'Log', 'Accessibility'].map((domain) => send(`${domain}.enable`)),
  )
  const evaluate = async <T>(expression: string): Promise<T> => {
    const { result, exceptionDetails } = await send<{
      result: { value: T }
      exceptionDetails?: object
    }>('Runtime.evaluate', {
      expression,
      awaitPromise: true,
      returnByValue: true,
      userGesture: true,
    })
    if (exceptionDetails !== undefined)
      throw new Error(`${expression}: ${JSON.stringify(exceptionDetails)}`)
    return result.value
  }
  const until = async (expression: string): Promise<void> => {
    const deadline = Date.now() + ANSWER_MS
    while (!(await evaluate<boolean>(`Boolean(${expression})`))) {
      if (Date.now() > deadline)
        throw new Error(`after ${ANSWER_MS / 1000} s it is still false: ${expression}`)
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }
  return {
    send,
    evaluate,
    until,
    complaints,
    async open(url, { width, height = 900, dark = false }) {
      await send('Emulation.setDeviceMetricsOverride', {
        width,
        height,
        deviceScaleFactor: 1,
        mobile: false,
      })
      await send('Emulation.setTimezoneOverride', { timezoneId: 'Europe/Berlin' })
      await send('Emulation.setEmulatedMedia', {
        features: [{ name: 'prefers-color-scheme', value: dark ? 'dark' : 'light' }],
      })
      await send('Page.navigate', { url })
    },
    async press(key) {
      const text = key === 'Enter' ? '\r' : undefined
      for (const type of [text === undefined ? 'rawKeyDown' : 'keyDown', 'keyUp'])
        await send('Input.dispatchKeyEvent', {
          type,
          key,
          code: key,
          windowsVirtualKeyCode: { Tab: 9, Enter: 13 }[key],
          text,
        })
    },
    async accessible() {
      const { nodes } = await send<{ nodes: readonly AXNode[] }>('Accessibility.getFullAXTree')
      const byId = new Map(nodes.map((node) => [node.nodeId, node]))
      const read = (node: AXNode | undefined): Accessible[] =>
        node === undefined
          ? []
          : [
              ...(node.ignored
                ? []
                : [{ role: node.role?.value ?? '', name: node.name?.value ?? '' }]),
              ...node.childIds.flatMap((id) => read(byId.get(id))),
            ]
      return read(nodes[0])
    },
  }
}

interface AXNode {
  readonly nodeId: string
  readonly childIds: readonly string[]
  readonly ignored: boolean
  readonly role?: { readonly value: string }
  readonly name?: { readonly value: string }
}
