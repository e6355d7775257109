/** Measures the memory of `drover check` with Helm Secrets that any tenant can write. */
import { randomBytes } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import type { JsonObject } from '../src/base/json.ts'
import type { CheckResult } from '../src/commands/check/result.ts'
import { largeCluster } from './check.ts'
import { commandsOn } from './command.ts'
import type { Figure } from './figure.ts'
import type { Shipped } from './shipped.ts'

const CHART = '"chart":{"metadata":{"kubeVersion":"< 1.35.0-0"}}'

const dataOf = (json: string): JsonObject => ({ release: btoa(gzipSync(json).toString('base64')) })

const secret = (namespace: string, name: string, data: JsonObject): JsonObject => ({
  metadata: { name, namespace, labels: { owner: 'helm', status: 'deployed', name } },
  data,
})

const KINDS: readonly (readonly [what: string, count: number, data: () => JsonObject])[] = [
  ['of 1 MB', 3_000, () => dataOf(`{${CHART},"a":"${randomBytes(750_000).toString('base64')}"}`)],
  ['that are dense', 3_000, () => dataOf(`{${CHART},"config":[${'{},'.repeat(10_000_000)}0]}`)],
  ['that are deep', 3_000, () => dataOf(`{"chart":{"metadata":${'['.repeat(30_000_000)}`)],
  ['that are small', 100_000, () => dataOf(`{${CHART}}`)],
  [
    'with 100000 keys',
    3_000,
    () => Object.fromEntries(Array.from({ length: 100_000 }, (_, i) => [`k${i}`, ''])),
  ],
]

export async function* measureHelmSecrets(bundle: Shipped): AsyncGenerator<Figure> {
  const cluster = largeCluster()
  for (const [what, count, makeData] of KINDS) {
    const data = makeData()
    const junk = Array.from({ length: count }, (_, i) => secret('a-tenant', `junk-${i}`, data))
    const secrets = [...junk, secret('cattle-system', 'rancher', dataOf(`{${CHART}}`))]
    const commands = await commandsOn(bundle, { ...cluster, secrets })
    try {
      const { peakMB, wallMs, stdout } = await commands.run([
        'check',
        '--to=v1.35.6+k3s1',
        '-ojson',
      ])
      const { findings } = JSON.parse(stdout) as CheckResult
      const name = `check with ${count} Helm Secrets ${what}`
      if (!findings.some(({ object }) => object === 'HelmRelease/cattle-system/rancher'))
        throw new Error(`the ${name} has missed Rancher's chart`)
      yield { name, measured: wallMs / 1000, unit: ' s' }
      yield { name: `${name}, memory`, measured: peakMB, unit: ' MB', limit: 300 }
    } finally {
      commands.close()
    }
  }
}
