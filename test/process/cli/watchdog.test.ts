import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { transformSync } from 'esbuild'

const { code: watchdog } = transformSync(readFileSync('src/commands/status/watchdog.ts', 'utf8'), {
  loader: 'ts',
  format: 'cjs',
})

/** Runs the code in a process that is ended when it hangs for a second. */
const run = (code: string) =>
  spawnSync(process.execPath, ['-e', `${watchdog}; const alive = startWatchdog(1000); ${code}`], {
    timeout: 15_000,
  })

test('a process that hangs is ended, and one that reports in time goes on to its end', () => {
  expect(run('for (;;);').signal).toBe('SIGKILL')
  expect(
    run('const timer = setInterval(alive, 100); setTimeout(() => clearInterval(timer), 1500)'),
  ).toMatchObject({
    status: 0,
    signal: null,
  })
})
