/** Arguments for tests that call one step of the payload, without the upgrade that leads to it. */
import { findServices, onlyService, type Service } from '../../../src/payload/find/find-service.ts'
import type { Journal } from '../../../src/payload/journal/journal.ts'
import { DEFAULTS, type PayloadOptions, type Run } from '../../../src/payload/options.ts'
import { BINARY, NEW, OLD } from '../../support/payload/kit.ts'
import { type Machine, program, sha256 } from '../../support/payload/machine.ts'

export const serviceOf = ({ host }: Machine): Service => onlyService(findServices(host), undefined)

export const releaseOf = (version: string): Journal['to'] => ({
  version,
  sha256: sha256(program({ version })),
})

/** By default, of an RKE2 server whose binary has just been replaced with a patch release. */
export const journalWith = (fields: Partial<Journal> = {}): Journal => ({
  v: 1,
  attempt: { key: 'uid-1/', count: 1 },
  planHash: '',
  phase: 'restart',
  distribution: 'rke2',
  role: 'server',
  supervisor: 'systemd',
  unit: 'rke2-server.service',
  binary: BINARY,
  dataDir: '/var/lib/rancher/rke2',
  externalDatastore: false,
  snapshots: '/var/lib/rancher/rke2/server/db/snapshots',
  from: releaseOf(OLD),
  to: releaseOf(NEW),
  images: [],
  startedAt: '2023-11-14T22:13:20Z',
  updatedAt: '2023-11-14T22:13:20Z',
  tried: [],
  ...fields,
})

export function runWith(options: Partial<PayloadOptions> = {}): Run & { readonly said: string[] } {
  const said: string[] = []
  return {
    options: { ...DEFAULTS, ...options },
    say: (text) => void said.push(text),
    signal: new AbortController().signal,
    said,
  }
}
