/** Checks that examples in the documentation are valid, and that what it refers to exists. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { COMMANDS } from '../../support/cli/commands.ts'
import { root } from '../../support/root.ts'
import { problemsOf } from './plan-problems.ts'
import {
  anchorsOf,
  asWholeObject,
  objectsIn,
  pages,
  read,
  snippets,
} from '../../support/docs/snippets.ts'

const all = pages().flatMap((page) => snippets(page, read(page)))
const scripts = Object.keys(
  (JSON.parse(read('package.json')) as { scripts: Record<string, string> }).scripts,
)
/** Folders of this repository that commands in the documentation may name. */
const FOLDERS =
  /(?<![\w./:-])((?:charts|manifests|examples|docs|crds|src|test|bench|bin|tools|payload|upgrade-image)(?:\/[\w./-]*[\w-])?)(?![\w./-])/g

test('there are pages and code blocks', () => {
  expect(pages()).toEqual(
    expect.arrayContaining([
      'README.md',
      'docs/plans.md',
      'docs/suc-and-rancher.md',
      'docs/runbook.md',
      'examples/README.md',
    ]),
  )
  expect(all.filter(({ language }) => language === 'yaml').length).toBeGreaterThan(1)
  expect(all.filter(({ language }) => language === 'sh').length).toBeGreaterThan(9)
})

test('code blocks are yaml, sh, json or text, so that each is checked', () => {
  expect(
    all
      .filter(({ language }) => !['yaml', 'sh', 'json', 'text'].includes(language))
      .map(({ where }) => where),
  ).toEqual([])
})

test('JSON is valid', () => {
  for (const { text } of all.filter(({ language }) => language === 'json'))
    expect(() => JSON.parse(text)).not.toThrow()
})

describe('YAML', () => {
  test.each(all.filter(({ language }) => language === 'yaml'))(
    '$where is valid',
    ({ where, text }) => {
      const objects = objectsIn(where, text).map(asWholeObject)
      expect(objects.length).toBeGreaterThan(0)
      expect(problemsOf(objects)).toEqual([])
    },
  )
})

describe('commands', () => {
  const commands = pages().flatMap((page) => {
    const inline = [...read(page).matchAll(/`([^`\n]+)`/g)].map((match) => ({
      where: page,
      command: match[1]!,
    }))
    const blocks = snippets(page, read(page)).filter(({ language }) => language === 'sh')
    return [
      ...inline,
      ...blocks.flatMap(({ where, text }) =>
        text.split('\n').map((command) => ({ where, command })),
      ),
    ]
  })

  test('npm scripts exist', () => {
    const named = commands.flatMap(({ where, command }) =>
      [...command.matchAll(/\bnpm (?!install|uninstall|pack|audit)(?:run )?([\w:-]+)/g)].map(
        (match) => ({
          where,
          script: match[1]!,
        }),
      ),
    )
    expect(named.length).toBeGreaterThan(5)
    expect(named.filter(({ script }) => !scripts.includes(script))).toEqual([])
  })

  test('subcommands of drover exist', () => {
    const named = commands.flatMap(({ where, command }) =>
      [
        ...command.matchAll(
          /(?:^|\s)(?:drover|node dist\/main\.js) ([a-z]+(?:-[a-z]+)*)(?![\w=/])/g,
        ),
      ].map((match) => ({ where, name: match[1]! })),
    )
    expect(named.length).toBeGreaterThan(3)
    expect(named.filter(({ name }) => !COMMANDS.has(name))).toEqual([])
  })

  test('build arguments exist', () => {
    const builds = all
      .filter(({ text }) => text.includes('--build-arg'))
      .map(({ where, text }) => ({ where, text, file: /-f (\S+)/.exec(text)?.[1] }))
    const given = builds.flatMap(({ where, text, file = 'Dockerfile' }) =>
      [...text.matchAll(/--build-arg (\w+)=/g)].map((match) => ({ where, file, name: match[1]! })),
    )
    expect(given.length).toBeGreaterThan(5)
    expect(
      given.filter(({ file, name }) => !new RegExp(`^ARG ${name}\\b`, 'm').test(read(file))),
    ).toEqual([])
  })

  test('files and folders exist', () => {
    const named = commands.flatMap(({ where, command }) =>
      [...command.matchAll(FOLDERS)].map((match) => ({ where, path: match[1]! })),
    )
    expect(named.length).toBeGreaterThan(5)
    expect(named.filter(({ path }) => !existsSync(join(root, path)))).toEqual([])
  })
})

describe('links', () => {
  const links = pages().flatMap((page) =>
    [...read(page).matchAll(/\]\(([^)\s]+)\)/g)]
      .map((match) => ({ page, target: match[1]! }))
      .filter(({ target }) => !/^https?:/.test(target)),
  )

  test('refer to files that exist', () => {
    expect(links.length).toBeGreaterThan(10)
    const broken = links.filter(({ page, target }) => {
      const path = target.split('#')[0]!
      return path !== '' && !existsSync(join(root, dirname(page), path))
    })
    expect(broken).toEqual([])
  })

  test('refer to headings that exist', () => {
    const broken = links.filter(({ page, target }) => {
      const [path, anchor] = target.split('#') as [string, string | undefined]
      if (anchor === undefined) return false
      return !anchorsOf(path === '' ? page : join(dirname(page), path)).includes(anchor)
    })
    expect(broken).toEqual([])
  })
})
