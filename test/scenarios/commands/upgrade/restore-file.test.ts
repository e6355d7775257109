import { existsSync, readFileSync, rmSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { createCluster } from './harness.ts'

test('the setup of a restore goes into a file only for text at a terminal', async () => {
  const cluster = await createCluster({ cluster: { version: 'v1.33.4+rke2r1' } })
  await cluster.run('--to v1.33.5+rke2r1 --yes')

  const screen = await cluster.run('rollback --restore', { isInteractive: true })
  const [path = ''] = /\/.*drover-restore-.*\.sh$/m.exec(screen.out) ?? []
  const saved = readFileSync(path, 'utf8')
  rmSync(path)
  const piped = await cluster.run('rollback --restore')
  const json = await cluster.run('rollback --restore -o json', { isInteractive: true })
  const dry = await cluster.run('rollback --restore --dry-run', { isInteractive: true })

  expect(dry.out).toContain('END_OF_SCRIPT')
  expect(existsSync(path)).toBe(false)
  expect(screen.out).not.toContain('END_OF_SCRIPT')
  expect(piped.out).toContain(`-----\n${saved}# ----- End`)
  expect(json.out).toContain(JSON.stringify(saved.trimEnd()))
  expect(JSON.stringify(json)).not.toContain('Copy this file')
})
