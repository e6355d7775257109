import { expect, test } from '@jest/globals'
import { planRepositories } from '../../../../src/payload/packages/repositories.ts'
import { createMachine } from '../../../support/payload/machine.ts'

function planFor(text: string) {
  const machine = createMachine()
  machine.file('/etc/yum.repos.d/a.repo', text)
  machine.file('/etc/yum.repos.d/a.repo.bak', '[rke2]\nbaseurl=http://m/1.35\n')
  const wanted = { version: 'v1.35.2+rke2r1', sha256: '', binary: '' }
  const { ids, changes } = planRepositories(machine.host.machine, wanted)
  return { ids, text: changes.get('a.repo') }
}

/** `MINOR` stands for the minor version that must change. */
test.each([
  [
    'the installer',
    '[rancher-rke2-common-stable]\nbaseurl=https://r/rke2/stable/common/centos/9/noarch\n[rancher-rke2-MINOR-stable]\nname=Rancher RKE2 MINOR (stable)\nbaseurl=https://r/rke2/stable/MINOR/centos/9/x86_64\n',
    'rancher-rke2-1.35-stable',
  ],
  ['a mirror', '[k8s]\nbaseurl = https://u:1.34@10.0.1.34/rke2-vMINOR/el$releasever\n', 'k8s'],
  [
    'several URLs',
    '[rke2]\nbaseurl=http://a/MINOR,http://b/MINOR\n  http://c/MINOR\ngpgkey=http://a/1.34\n',
    'rke2',
  ],
  ['a list of mirrors', '[rke2]\nmirrorlist=http://a/list?repo=MINOR\n', 'rke2'],
  [
    'CRLF and comments',
    '[rke2-MINOR]\r\n#baseurl=http://a/1.34\r\nbaseurl=http://b/MINOR\r\n',
    'rke2-1.35',
  ],
  ['a byte order mark', '\uFEFF[rke2-MINOR]\nbaseurl=http://a/MINOR\n', 'rke2-1.35'],
  ['a disabled repository', '[rke2]\nbaseurl=http://a/MINOR\nenabled = 0\n', 'rke2'],
  ['another product', '[cri-o]\nbaseurl=http://a/1.34\n[rke2]\nbaseurl=http://a/r/MINOR\n', 'rke2'],
  ['an older one', '[rke2-a]\nbaseurl=http://a/1.33\n[rke2-b]\nbaseurl=http://a/MINOR\n', 'rke2-b'],
  [
    'an ID that is taken',
    '[rke2-1.34]\nbaseurl=http://a/MINOR\n[rke2-1.35]\nenabled=false\nbaseurl=http://a/1.35\n',
    'rke2-1.34',
  ],
])('only the minor version changes: %s', (_, template, id) => {
  const withMinor = (minor: string): string => template.replaceAll('MINOR', minor)
  expect(planFor(withMinor('1.34'))).toEqual({ ids: [id], text: withMinor('1.35') })
})

test.each([
  ['[rke2-a]\nbaseurl=http://a/1.34\n[rke2-b]\nbaseurl=http://a/1.35\n', ['rke2-b']],
  ['[rke2]\nbaseurl=http://10.1.34.2/all\n', []],
  ['[rke2]\nbaseurl=http://a/1.34.3/\n', []],
  ['not a repository', []],
  ['', []],
])('nothing changes in %j', (text, ids) => {
  expect(planFor(text)).toEqual({ ids, text: undefined })
})

test.each([
  ['# caf\uFFFD', 'not valid UTF-8'],
  [`# ${'x'.repeat(1024 * 1024)}`, 'larger than 1 MiB'],
])('a file that would be damaged is refused (%#)', (comment, problem) => {
  expect(() => planFor(`[rke2]\nbaseurl=http://a/1.34\n${comment}`)).toThrow(problem)
})

test('a file of exactly 1 MiB is changed, and keeps its length', () => {
  const { text } = planFor('[rke2]\nbaseurl=http://a/1.34\n# '.padEnd(1024 * 1024, 'x'))
  expect(text?.length).toBe(1024 * 1024)
})
