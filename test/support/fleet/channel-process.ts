import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Deployment } from '../../../src/kube/objects/types.ts'
import { manifestsOf, only } from '../manifests/objects.ts'

/** The command of the channel's pod: Node.js, its flags, and the bundle. */
export function channelCommand(): readonly string[] {
  const { spec } = only<Deployment>(manifestsOf('manifests/components/channel'), 'Deployment')
  return spec?.template.spec?.containers[0]?.command ?? []
}

export const channelNodeFlags = (): readonly string[] => channelCommand().slice(1, -1)

/** Runs `drover channel` on free ports, and resolves when it has read the ring once. */
export async function startChannel(args: readonly string[], command = ['dist/main.js']) {
  const ports = ['--listen', '127.0.0.1:0', '--metrics-address', '127.0.0.1:0']
  const child = spawn(process.execPath, [...command, 'channel', ...args, ...ports], {
    env: {},
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(child, 'exit')
  let logged: Record<string, number> = {}
  for await (const line of createInterface({ input: child.stdout })) {
    logged = { ...logged, ...JSON.parse(line) }
    if ('port' in logged && 'qualified' in logged) break
  }
  if (!('qualified' in logged)) throw new Error('drover channel has ended')
  child.stdout.resume()
  return {
    pid: child.pid,
    url: `http://127.0.0.1:${logged['port']}`,
    metricsUrl: `http://127.0.0.1:${logged['metricsPort']}`,
    /** Resolves with the exit code. */
    async stop(): Promise<unknown> {
      child.kill()
      return (await ended)[0]
    },
  }
}
