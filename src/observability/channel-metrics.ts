/** The metrics of `drover channel`. docs/reference/fleets.md lists them. */
import { Counter, Gauge, Registry } from 'prom-client'
import type { Exposition } from './server.ts'

type RingFigures = Readonly<
  Record<'qualified' | 'withdrawn' | 'waitsFor' | 'unreachable', readonly string[]>
> & { readonly size: number }

export function channelMetrics(
  read: () => RingFigures,
): Exposition & { responded(status: number): void } {
  const registry = new Registry()
  const about = (name: string, help: string, ...labelNames: string[]) => ({
    name: `drover_ring_${name}`,
    help,
    labelNames,
    registers: [registry],
  })
  const requests = new Counter<string>(about('requests_total', 'Requests, by status code.', 'code'))
  const clusters = new Gauge<string>(about('clusters', 'Clusters of the ring, by state.', 'state'))
  const versions = new Gauge<string>(
    about('version_info', 'The newest qualified version, and withdrawn ones.', 'version', 'state'),
  )
  return {
    contentType: registry.contentType,
    responded: (code) => requests.inc({ code }),
    metrics() {
      const { size, qualified, withdrawn, waitsFor, unreachable } = read()
      clusters.set({ state: 'all' }, size)
      clusters.set({ state: 'unreachable' }, unreachable.length)
      clusters.set({ state: 'awaited' }, waitsFor.length)
      versions.reset()
      for (const version of qualified.slice(0, 1)) versions.set({ version, state: 'qualified' }, 1)
      for (const version of withdrawn) versions.set({ version, state: 'withdrawn' }, 1)
      return registry.metrics()
    },
  }
}
