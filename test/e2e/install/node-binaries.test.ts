/** The download of Node.js for the executables, from a folder in place of the real server. */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'

const TOP = 'node-v1.2.3-linux-arm64'
const ARCHIVE = `v1.2.3/${TOP}.tar.gz`
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'drover-node-'))
  for (const path of [`${TOP}/bin/node`, `${TOP}/LICENSE`, 'v1.2.3/win-x64/node.exe']) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), `contents of ${path}`)
  }
  execFileSync('tar', ['-czf', ARCHIVE, TOP], { cwd: folder })
})
afterEach(() => rmSync(folder, { recursive: true }))

const sumOf = (path: string): string =>
  createHash('sha256')
    .update(readFileSync(join(folder, path)))
    .digest('hex')

function download(platform: string, name: string, sha256: string) {
  const pinned = { version: 'v1.2.3', platforms: { [platform]: { name, sha256 } } }
  const args = JSON.stringify([platform, `file://${folder}`, join(folder, 'out'), pinned])
  const script = `import('./tools/node-binaries.js').then(({ downloadNode }) => console.log(JSON.stringify(downloadNode(...${args}))))`
  return spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' })
}

test('takes the binary and the license from an archive with the pinned checksum', () => {
  const { binary, license } = JSON.parse(
    download('linux/arm64', 'linux-arm64', sumOf(ARCHIVE)).stdout,
  )
  expect(readFileSync(binary, 'utf8')).toBe(`contents of ${TOP}/bin/node`)
  expect(readFileSync(license, 'utf8')).toBe(`contents of ${TOP}/LICENSE`)
})

test('takes node.exe for Windows', () => {
  const path = 'v1.2.3/win-x64/node.exe'
  const { binary } = JSON.parse(download('windows/amd64', 'win-x64', sumOf(path)).stdout)
  expect(readFileSync(binary, 'utf8')).toBe(`contents of ${path}`)
})

test('does not unpack an archive with another checksum', () => {
  expect(download('linux/arm64', 'linux-arm64', 'abc').stderr).toContain(
    `${ARCHIVE} has the SHA-256 checksum ${sumOf(ARCHIVE)}, but must have abc`,
  )
  expect(existsSync(join(folder, 'out', TOP))).toBe(false)
})

test('names a file that the server lacks', () => {
  expect(download('linux/amd64', 'linux-x64', 'abc').stderr).toMatch(
    /cannot download file:\S+\/node-v1\.2\.3-linux-x64\.tar\.gz: curl: /,
  )
})
