import { expect, test } from '@jest/globals'
import { lastErrorOf, quoteLogLine } from '../../../src/base/log-excerpt.ts'
import { parseLogLine, statementOf } from '../../../src/base/log-line.ts'

test.each([
  ['time="1" level=fatal msg="no \\"a\\"" error="gone" id=7', 'fatal', 'no "a" (id=7): gone'],
  ['Jan 1 s1 rke2[7]: level=panic msg=gone', 'fatal', 'gone'],
  ['level=info msg="ignoring level=fatal"', 'information', 'ignoring level=fatal'],
  ['FATA[0030] no token', 'fatal', 'no token'],
  ['E0101 10:00:00.1   1 a.go:1] "No pod" err="gone" pod="a"', 'error', 'No pod (pod=a): gone'],
  ['F0101 10:00:00.1   1 a.go:1] "a" is not in [b] now', 'fatal', '"a" is not in [b] now'],
  ['{"ts":1.5,"msg":"no pod","err":"gone"}', 'error', 'no pod: gone'],
  ['{"ts":1.5,"msg":"synced","v":0}', 'information', 'synced'],
  ['{"level":"warn","msg":"a level=fatal","in":{"level":"fatal"}}', 'warning', 'a level=fatal'],
  ['{"level":"fatal","msg":"too old","has":3.5,"stacktrace":"cut o', 'fatal', 'too old (has=3.5)'],
  ['{"level":"error","text":"gone"}', 'error', '{"level":"error","text":"gone"}'],
  ['Error: bad level=info', 'fatal', 'Error: bad level=info'],
  ['\u001b[31mFATA\u001b[0m[0030] no token      ', 'fatal', 'no token'],
  ['TRAC[0030] dialing', 'information', 'dialing'],
  ['{"level":"dpanic","msg":"odd fields"}', 'error', 'odd fields'],
  ['enforcing level=privileged', 'unknown', 'enforcing level=privileged'],
  ['level=fatal msg="no token" (5 times)', 'fatal', 'no token'],
  ['{"ts":1.5,"caller":"a.go:1","msg":"no pod"}', 'error', 'no pod'],
  ['Stopped.', 'unknown', 'Stopped.'],
])('the level and statement of %s', (line, level, statement) => {
  const parsed = parseLogLine(line)
  expect([parsed.level, statementOf(parsed)]).toEqual([level, statement])
})

test('an error that klog spreads over several lines is quoted whole', () => {
  const log = 'E0101 10:00:00.1 1 a.go:1] "No config" err=<\n\tyaml:\n\t  no "a"\n > file="b"\n'

  expect(quoteLogLine(lastErrorOf(log), 100)).toBe('No config (file=b): yaml: no "a"')
})

test.each(['{"ts":1,"msg":"starting"}', '{"ts":"10:00","caller":"a.go:1","msg":"starting"}'])(
  '%s does not hide the last line',
  (line) => {
    expect(lastErrorOf(`${line}\nbackup: disk full`)).toBe('backup: disk full')
  },
)
