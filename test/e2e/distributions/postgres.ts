/** A PostgreSQL server from Debian's package, on the machines' bridge or in an image. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { BRIDGE_ADDRESS } from '../nodes/layout.ts'
import { createBridge } from '../nodes/network.ts'
import { placeLibraries } from '../nodes/programs.ts'
import { until } from './until.ts'

const VERSIONS = '/usr/lib/postgresql'
/** initdb loads the two modules. */
const IMAGE_PROGRAMS = [
  'initdb',
  'postgres',
  'psql',
  '../lib/dict_snowball.so',
  '../lib/plpgsql.so',
]
const AS_POSTGRES = ['--reuid=postgres', '--regid=postgres', '--clear-groups', '--pdeathsig=KILL']
const OPTIONS = { cwd: '/', timeout: 60_000, encoding: 'utf8', stdio: 'pipe' } as const

export interface Postgres {
  readonly endpoint: string
  query(sql: string): string
  stop(): Promise<void>
}

export const hasPostgres = (): boolean => existsSync(VERSIONS)

export function postgresPrograms(): string {
  if (!hasPostgres()) throw new Error("This scenario needs Debian's package postgresql.")
  return `${VERSIONS}/${readdirSync(VERSIONS).at(-1)}/bin`
}

/** Copies the server and its client into the root folder of an image. */
export function copyPostgres(root: string, packages: string): void {
  const programs = IMAGE_PROGRAMS.map((name) => join(postgresPrograms(), name))
  for (const path of [...programs, '/usr/share/postgresql', '/usr/share/zoneinfo/UTC'])
    cpSync(path, join(root, path), { recursive: true, dereference: true })
  placeLibraries(programs, root, packages)
}

export async function startPostgres(): Promise<Postgres> {
  const programs = postgresPrograms()
  // The run's own temporary folder belongs to root.
  const folder = mkdtempSync('/var/tmp/drover-postgres-')
  execFileSync('chown', ['postgres', folder], OPTIONS)
  execFileSync('setpriv', [...AS_POSTGRES, `${programs}/initdb`, '--no-sync', folder], OPTIONS)
  appendFileSync(`${folder}/pg_hba.conf`, 'host all all samenet trust\n')
  createBridge()
  const command = [`${programs}/postgres`, '-D', folder, '-h', BRIDGE_ADDRESS, '-k', folder]
  const server = spawn('setpriv', [...AS_POSTGRES, ...command], { cwd: '/', stdio: 'ignore' })
  const ended = once(server, 'exit')
  const endpoint = `postgres://postgres@${BRIDGE_ADDRESS}:5432/postgres?sslmode=disable`
  const query = (sql: string): string =>
    execFileSync(`${programs}/psql`, ['-tAc', sql, endpoint], OPTIONS).trim()
  await until('PostgreSQL answers', () => query('select 1'), 60)
  return {
    endpoint,
    query,
    async stop() {
      server.kill('SIGINT')
      await ended
      rmSync(folder, { recursive: true })
    },
  }
}
