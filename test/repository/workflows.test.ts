/** GitHub's workflows. They run only there, so this checks what can be checked without it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'

const FOLDER = '.github/workflows'
const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as {
  scripts: Readonly<Record<string, string>>
}

interface Job {
  readonly needs?: string | readonly string[]
  readonly if?: string
  readonly 'runs-on'?: string | readonly string[]
  readonly permissions?: Readonly<Record<string, string>>
  readonly 'timeout-minutes': number
  readonly steps: readonly { readonly run?: string }[]
  /** Another workflow that it runs; then it has no steps. */
  readonly uses?: string
}

interface Workflow {
  readonly on: object
  readonly permissions: Readonly<Record<string, string>>
  readonly jobs: Readonly<Record<string, Job>>
}

test.each(readdirSync(FOLDER))(
  '%s runs scripts that exist, with a time limit, and actions by their commit',
  (name) => {
    const text = readFileSync(`${FOLDER}/${name}`, 'utf8')
    const { permissions, jobs } = parse(text) as Workflow

    // What is not named here is not permitted.
    expect(permissions).toEqual(name === 'ci.yaml' ? { contents: 'read' } : {})
    const own = Object.values(jobs).filter(({ uses }) => uses === undefined)
    for (const { uses } of Object.values(jobs))
      if (uses !== undefined) expect(existsSync(uses)).toBe(true)
    for (const job of own) expect(job['timeout-minutes']).toBeGreaterThan(0)
    const commands = own.flatMap(({ steps }) => steps.flatMap(({ run = '' }) => run.split('\n')))
    const named = commands.flatMap((command) =>
      [...command.matchAll(/\bnpm (?:run )?([\w:-]+)/g)].map((match) => match[1]!),
    )
    const tiers = commands.flatMap((command) => command.match(/\.ci\/\w+/g) ?? [])
    expect(tiers.length).toBeGreaterThan(0)
    for (const path of tiers) expect([path, existsSync(path)]).toEqual([path, true])
    for (const script of named) expect(scripts).toHaveProperty([script])
    for (const [, path] of text.matchAll(/`(\.ci\/\w+)`/g))
      expect([path, existsSync(path!)]).toEqual([path, true])
    for (const [, action] of text.matchAll(/uses: (?!\.\/)(.*)/g))
      expect(action).toMatch(/^[\w/-]+@[0-9a-f]{40} # v[\d.]+$/)
  },
)

const jobsOf = (name: string) => (parse(readFileSync(`${FOLDER}/${name}`, 'utf8')) as Workflow).jobs
const commandsOf = (job: Job | undefined) => job?.steps.flatMap(({ run }) => run ?? [])

test('every change runs the gate, and a release is published only after the full run', () => {
  expect(commandsOf(jobsOf('ci.yaml')['gate'])).toEqual([
    'git config --system --add safe.directory "$GITHUB_WORKSPACE"',
    'bash .ci/run',
  ])
  const release = jobsOf('release.yaml')
  expect(commandsOf(release['test'])).toEqual(['bash .ci/hosted bash .ci/full'])
  expect(Object.entries(release).map(([name, { needs }]) => [name, needs])).toEqual([
    ['prepare', undefined],
    ['scan', undefined],
    ['executables', 'prepare'],
    ['try', 'executables'],
    ['build', ['prepare', 'executables']],
    ['rehearse', 'build'],
    ['published', undefined],
    ['test', ['scan', 'try', 'rehearse']],
    ['push', ['prepare', 'published', 'test']],
    ['pull', ['prepare', 'push']],
    ['publish', 'pull'],
  ])
})

const mayWrite = ({ permissions = {} }: Job): boolean =>
  Object.values(permissions).includes('write')

test('a manual run rehearses a release on hosted runners, without a permission to write', () => {
  const { on, jobs } = parse(readFileSync(`${FOLDER}/release.yaml`, 'utf8')) as Workflow
  const trial = Object.values(jobs).filter((job) => job.if !== "github.event_name == 'push'")

  expect(on).toEqual({ push: { tags: ['v*'] }, workflow_dispatch: null })
  expect(trial).toContain(jobs['rehearse'])
  expect(trial.filter(mayWrite)).toEqual([])
  expect(Object.values(jobs).flatMap((job) => job['runs-on'])).not.toContain('self-hosted')
})

test('no job that may write runs npm, and the job that pulls does not log in', () => {
  const release = jobsOf('release.yaml')
  const privileged = Object.values(release).filter(mayWrite).flatMap(commandsOf)

  expect(privileged.join('\n')).not.toMatch(/\b(npm|node)\b/)
  expect(commandsOf(release['pull'])).toEqual(['bash .ci/release pull'])
})

test.each(['Dockerfile', 'upgrade-image/Dockerfile'])('the gate runs the Node.js of %s', (file) => {
  const tested = /^SHIPPED_NODE=(\d+)\./m.exec(readFileSync('.ci/tools.sh', 'utf8'))?.[1]
  const images = readFileSync(file, 'utf8').matchAll(/^ARG \w+=\S*node(?:js|:)(\d+)/gm)
  expect(new Set([...images].map(([, major]) => major))).toEqual(new Set([tested]))
})
