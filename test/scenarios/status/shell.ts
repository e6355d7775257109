/** A shell in which `drover` is installed, and reaches the cluster of a scenario. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { listen } from '../../../src/sandbox/listen.ts'
import type { ApiServer } from '../../../src/sandbox/server/server.ts'
import type { Story } from '../../support/controller/story.ts'

interface Ended {
  readonly code: number | string
  readonly out: string
  readonly err: string
}

/** Keeps the requests that the server has not answered yet in `open`. */
function tracking(server: ApiServer, open: Set<unknown>): ApiServer {
  function track<T>(request: Promise<T>): Promise<T> {
    open.add(request)
    return request.finally(() => void open.delete(request))
  }
  return {
    ...server,
    as(...user) {
      const transport = server.as(...user)
      return {
        send: (request, signal) => track(transport.send(request, signal)),
        watch: (request, signal) => track(transport.watch(request, signal)),
      }
    },
  }
}

/** If time passes only in requests, the result does not depend on how fast the process starts. */
export async function inShell(
  s: Story,
  command: string,
  time: 'Passes' | 'OnlyInRequests' = 'Passes',
): Promise<Ended> {
  const folder = mkdtempSync(join(tmpdir(), 'drover-shell-'))
  const program = `#!/bin/sh\nexec "${process.execPath}" dist/main.js "$@"\n`
  writeFileSync(join(folder, 'drover'), program, { mode: 0o755 })
  const config = join(folder, 'config')
  const open = new Set()
  const server = await listen(tracking(s.sandbox.server, open), { kubeconfigPath: config })
  const env = { PATH: `${folder}:${process.env['PATH']}`, KUBECONFIG: config, LANG: 'C.UTF-8' }
  let ended: Ended | undefined
  execFile('sh', ['-c', command], { env, timeout: 30_000 }, (error, out, err) => {
    ended = { code: error === null ? 0 : (error.code ?? 'killed'), out, err }
  })
  while (ended === undefined) {
    if (time === 'Passes') await s.wait(100)
    else if (open.size > 0) await s.wait(10)
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
  await server.close()
  rmSync(folder, { recursive: true })
  return ended
}
