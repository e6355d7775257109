/** Runs the probe pod's real program against servers on loopback. */
import { execFile } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { parseProbeResult, PROBE_CHECKS } from '../../../src/api/pods/probe.ts'
import { probePod } from '../../../src/rollout/probe/pod.ts'

const HEADER_BYTES = 12

/** One A record for a name in the cluster's domain, or else NXDOMAIN (RFC 1035, 4.1). */
function answerTo(query: Buffer): Buffer {
  const id = query.subarray(0, 2)
  const question = query.subarray(HEADER_BYTES, query.indexOf(0, HEADER_BYTES) + 5)
  const hex = (text: string) => Buffer.from(text, 'hex')
  if (!question.includes('example'))
    return Buffer.concat([id, hex('81830001000000000000'), question])
  return Buffer.concat([
    id,
    hex('81800001000100000000'),
    question,
    hex('c00c000100010000000500047f000001'),
  ])
}

test.each([
  ['svc.example', []],
  ['svc.other', ['DNS', 'Peer']],
])('with the search domain %s, these checks fail: %j', async (domain, failed) => {
  const folder = mkdtempSync(join(tmpdir(), 'probe-'))
  const [resolvConf, output] = [join(folder, 'resolv.conf'), join(folder, 'output')]
  const service = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  const dns = createSocket('udp4').bind(0, '127.0.0.1')
  dns.on('message', (query, { port, address }) => dns.send(answerTo(query), port, address))
  await Promise.all([once(service, 'listening'), once(dns, 'listening')])
  try {
    const server = `127.0.0.1:${dns.address().port}`
    writeFileSync(resolvConf, `search upgrades.${domain} ${domain}\nnameserver ${server}\n`)
    const { spec } = probePod({
      name: 'probe',
      node: 'a',
      request: { checks: PROBE_CHECKS, peers: [server], tryMs: failed.length === 0 ? 20_000 : 0 },
      runtime: { image: 'drover:1', pullSecrets: [] },
      settings: { name: 'drover', namespace: 'upgrades' },
    })
    const { command = [], args = [] } = spec!.containers[0]!
    const env = {
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: String((service.address() as AddressInfo).port),
    }

    await promisify(execFile)(
      process.execPath,
      [...command.slice(1), args[0]!, resolvConf, output],
      { env },
    )

    const result = parseProbeResult(readFileSync(output, 'utf8'))
    expect(result?.failed.toSorted()).toEqual(failed)
    expect(result?.passed).toHaveLength(PROBE_CHECKS.length - failed.length)
    expect(command.join(' ')).not.toContain('$')
  } finally {
    service.close()
    dns.close()
    rmSync(folder, { recursive: true })
  }
})
