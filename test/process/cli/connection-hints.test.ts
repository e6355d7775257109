/** A kubeconfig that cannot work ends each kind of command at once, with its own hint. */
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { json, serve, type TestServer } from '../../support/kube/servers.ts'
import { folderWith } from '../../support/cli/folder.ts'

const folder = folderWith({})
let server: TestServer

beforeAll(async () => {
  server = await serve((_request, response) => json(response, 200, {}))
})

afterAll(() => server.close())

function errorOf(command: string, user: object): Promise<string> {
  const file = join(folder, 'kubeconfig')
  const config = {
    'current-context': 'a',
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    clusters: [{ name: 'a', cluster: { server: server.url } }],
    users: [{ name: 'a', user }],
  }
  writeFileSync(file, JSON.stringify(config))
  const args = ['dist/main.js', command, '--kubeconfig', file]
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env: {} }, (_error, _stdout, stderr) => resolve(stderr))
  })
}

describe.each(['status', 'rehearse'])('%s', (command) => {
  test('with an untrusted certificate', async () => {
    expect(await errorOf(command, { token: 'a' })).toMatch(/\)\. .*certificate is not trusted/)
  }, 30_000)

  test('with a missing exec plugin', async () => {
    const exec = { command: join(folder, 'missing'), interactiveMode: 'Never' }
    expect(await errorOf(command, { exec })).toMatch(/missing was not found \(\w+\)\. Install/)
  }, 30_000)
})
