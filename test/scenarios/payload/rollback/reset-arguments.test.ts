/** Whatever the unit holds, both scripts give the reset the flags that the old release reads. */
import { describe, expect, test } from '@jest/globals'
import { RESET_ETCD } from '../../../../src/payload/rollback/script/actions.ts'
import { READ_SERVICE } from '../../../../src/payload/rollback/script/read-service.ts'
import { resetFunction } from '../../../../src/payload/rollback/script/recorded-service.ts'
import {
  restoreScriptCall,
  setupCommands,
} from '../../../../src/payload/rollback/restore-script.ts'
import { journalWith } from '../../../unit/payload/fixtures.ts'
import { A, BINARY, OLD } from '../../../unit/payload/k3s-machine.ts'
import { launcher, NEW, paste, read, TOKEN, useShellMachine, write } from './shell-machine.ts'

useShellMachine()

const UNIT = '/etc/systemd/system/k3s.service'
const WITH_CLI_V1 = 'v1.32.3+k3s1'
const RESET =
  '--data-dir=/data --server= --etcd-s3=false --cluster-reset --cluster-reset-restore-path=S'

/**
 * A service's arguments, with the flags that take effect under urfave/cli v2 and, if those differ,
 * under v1.
 */
const ARGUMENT_CASES: readonly (readonly [args: string, v2: string, v1?: string])[] = [
  ['server', ''],
  ['server -i 1 -tls-san=a=b --docker=false', '-i=1 -tls-san=a=b --docker=false'],
  ['server --disable a b -i 1', '--disable=a', '--disable=a -i=1'],
  ['server --disable=a b c -i 1', '--disable=a', '--disable=a -i=1'],
  ['server - -i 1', '', '-i=1'],
  ["server '' -i 1", '', '-i=1'],
  ['server --docker true -i 1', '--docker'],
  ['server --docker=false a -i 1', '--docker=false', '--docker=false -i=1'],
  ['server --docker -o a b -i 1', '--docker -o=a', '--docker -o=a -i=1'],
  ['server -i 1 -- --docker', '-i=1'],
  ['server -t -- --docker', '-t=-- --docker'],
  ['server --kubelet-arg --data-dir -i 1', '--kubelet-arg=--data-dir -i=1'],
  ['server --node-name server -i 1', '--node-name=server -i=1'],
  ['server --later -i 1 --last', '--later=true -i=1 --last=true'],
  ['--debug -d /srv/other server -i 1', '-i=1'],
  ['server -- -d /srv/other --server https://gone', ''],
  ['server -- -c /etc/one --config /etc/two', '--config=/etc/one'],
  ['server -config /etc/one --config=/etc/two', '--config=/etc/two'],
]

describe.each([
  [OLD, 'EndsFlags'],
  [WITH_CLI_V1, 'IsSkipped'],
])('back to %s', (version, rule) => {
  const cases = ARGUMENT_CASES.map(
    ([args, v2, v1 = v2]) => [args, version === OLD ? v2 : v1] as const,
  )

  test.each(cases)('%s', (line, flags) => {
    write(UNIT, `ExecStart=${BINARY} ${line}\n`)
    const from = { ...journalWith().from, version }
    const journal = journalWith({ binary: 'echo', dataDir: '/data', from })
    const args = line.replace("''", '').split(' ')
    const script = [
      `service=k3s binary=echo data=/data snapshot=S stray_words=${rule}`,
      READ_SERVICE,
      RESET_ETCD,
      resetFunction(journal, { args, environment: {} }),
      'restore_datastore; reset_with_current_arguments',
    ]

    const expected = ['server', flags, RESET].filter(Boolean).join(' ')
    expect(paste(script.join('\n')).said.split('\n')).toEqual([expected, expected, ''])
  })
})

test.each([
  [OLD, 'stray -d /srv/data', '/var/lib/rancher/k3s'],
  [WITH_CLI_V1, 'stray -d /srv/data', '/srv/data'],
  [OLD, 'stray -c /etc/own.yaml -c /etc/other.yaml', '/srv/data'],
  [OLD, '-c /etc/other.yaml\nEnvironment=K3S_CONFIG_FILE=/etc/own.yaml', '/srv/data'],
])('the portable script finds the data of %s with %j', (version, args, data) => {
  write(UNIT, `ExecStart=${BINARY} server ${args}\n`)
  write('/etc/own.yaml', 'data-dir: /srv/data\n')
  write('/srv/data/server/token', TOKEN)
  write(BINARY, launcher(version, A))
  paste(setupCommands({ distribution: 'k3s', version, upgraded: NEW, hasEtcd: true }, true))
  paste(restoreScriptCall(version, 'stop'))
  expect(read('/var/killed')).toBe(`${data}\n`)
})
