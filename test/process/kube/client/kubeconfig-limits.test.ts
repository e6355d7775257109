import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { knownContexts } from '../../../../src/kube/client/kubeconfig-contexts.ts'
import { currentContextIn, readKubeconfig } from '../../../../src/kube/client/kubeconfig-file.ts'

const root = mkdtempSync(join(tmpdir(), 'drover-kubeconfig-'))
afterAll(() => rmSync(root, { recursive: true }))

const OVERSIZED = '#'.repeat(10 * 1024 * 1024 + 1)

const newPath = (): string => join(mkdtempSync(join(root, 'folder-')), 'config')

function fileWith(text: string): string {
  const path = newPath()
  writeFileSync(path, text)
  return path
}

function newPipe(): string {
  const path = newPath()
  execFileSync('mkfifo', [path])
  return path
}

function pipeWith(text: string): string {
  const path = newPipe()
  spawn('sh', ['-c', 'cat "$0" > "$1"', fileWith(text), path], { stdio: 'ignore' })
  return path
}

test.each([
  ['the file is larger than 10 MiB', OVERSIZED],
  ['the file has more than 1 million YAML tokens', `a: [${'{},'.repeat(340_000)}]`],
  ['the file has more than 10000 YAML aliases', `a: [${'&a 1,*a,'.repeat(10_001)}]`],
  ['the file has more than 10000 YAML anchors', `a: [${'&a 1,'.repeat(10_001)}]`],
  ['values are nested more than 100 levels deep at line 1', `a: ${'['.repeat(10_000)}`],
  ['values are nested more than 100 levels deep at line 2', `a:\n${'- '.repeat(10_000)}b`],
  ['remove the Markdown code fence at line 1', '```yaml\nkind: Config\n```\n'],
  ['use a plain space instead of the no-break space at line 1', 'a:\u00A0b\nc: d\n'],
  ['remove the "//" comment at line 1', '// mine\n{"a": 1}\n'],
  ['Invalid escape sequence \\q at line 1, column 5', `a: "${'\\q'.repeat(1_000)}"`],
  ['a key is repeated at line 3, column 3', 'a:\n  b: 1\n  b: 2\n'],
  ['a kubeconfig is one YAML document, but another starts at line 2', 'a: 1\n---\nb: 2\n'],
])('a file is refused: %s', (message, text) => {
  const file = fileWith(text)
  expect(() => knownContexts([dirname(file)])).toThrow(`${file}: ${message}`)
})

test('a pipe is read once, and has the same limit', () => {
  const pipe = pipeWith('current-context: a')
  expect([currentContextIn([pipe]), currentContextIn([pipe])]).toEqual(['a', 'a'])
  expect(() => readKubeconfig([pipeWith(OVERSIZED)])).toThrow('larger than 10 MiB')
})

test('a pipe in a folder is refused without waiting for a writer', () => {
  expect(() => knownContexts([dirname(newPipe())])).toThrow('cannot contain a pipe')
})

test('2,000 clusters with their certificates are within the limits', () => {
  const data = 'A'.repeat(1_500)
  const each = (fields: (name: string) => string): string =>
    Array.from({ length: 2_000 }, (_, i) => `- name: c${i}\n  ${fields(`c${i}`)}\n`).join('')
  const clusters = each(
    (name) => `cluster: {server: "https://${name}.test", certificate-authority-data: ${data}}`,
  )
  const users = each(() => `user: {client-certificate-data: ${data}, client-key-data: ${data}}`)
  const contexts = each((name) => `context: {cluster: ${name}, user: ${name}}`)
  const file = fileWith(`clusters:\n${clusters}users:\n${users}contexts:\n${contexts}`)
  expect(readKubeconfig([file], 'c1999').cluster.server).toBe('https://c1999.test')
})
