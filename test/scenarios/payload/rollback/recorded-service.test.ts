import { expect, test } from '@jest/globals'
import { resetFunction } from '../../../../src/payload/rollback/script/recorded-service.ts'
import { journalWith } from '../../../unit/payload/fixtures.ts'

test("the reset gets the service's variables, except those of one run", () => {
  const environment = { NOTIFY_SOCKET: '/run/systemd/notify', RC_SVCNAME: 'rke2', GOGC: '50' }
  const script = resetFunction(journalWith(), { args: ['server'], environment })
  expect(script.match(/export \w+/g)).toEqual(['export GOGC'])
})

test.each([
  ['--docker', '--docker'],
  ['--docker=false', '--docker=false'],
  ['--node-name true', '--node-name=true'],
  ['-c /etc/own.yaml', '--config=/etc/own.yaml'],
])('the reset of a server with %s gets %s', (given, flag) => {
  const start = { args: ['server', ...given.split(' ')], environment: {} }
  const script = resetFunction(journalWith({ binary: 'k3s', dataDir: '/data' }), start)
  expect(script.replaceAll("'", '')).toContain(`k3s server ${flag} --data-dir=/data `)
})
