/** Limits what the controller loads at its start, because each package costs time and memory. */
import { expect, test } from '@jest/globals'
import { build } from 'esbuild'
import { bundle } from '../../support/bundle.ts'

const ENTRIES = ['src/main.ts', 'src/commands/controller/run.ts']

test('a controller in a pod loads no YAML parser, SOCKS client or official client', async () => {
  const { metafile } = await build({
    entryPoints: ENTRIES,
    outdir: 'dist',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    write: false,
    metafile: true,
    logLevel: 'silent',
  })
  const loaded = new Set<string>()
  const load = (path: string): void => {
    const output = metafile.outputs[path]
    if (output === undefined || loaded.has(path)) return
    loaded.add(path)
    // Modules loaded with import() are not loaded at the start.
    for (const { kind, path: other } of output.imports) if (kind === 'import-statement') load(other)
  }
  for (const [path, { entryPoint = '' }] of Object.entries(metafile.outputs))
    if (ENTRIES.includes(entryPoint)) load(path)
  const packages = [...loaded].flatMap((path) =>
    Object.keys(metafile.outputs[path]?.inputs ?? {}).flatMap(
      (input) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(input)?.[1] ?? [],
    ),
  )
  expect(packages).toContain('zod')
  expect(packages).not.toContain('yaml')
  expect(packages).not.toContain('socks')
  expect(packages).not.toContain('@kubernetes/client-node')
})

test("the controller's own code is ASCII, because V8 would store all of it in twice the space", async () => {
  const { outputFiles } = await build({
    entryPoints: ['src/controller/run.ts'],
    bundle: true,
    packages: 'external',
    format: 'esm',
    write: false,
  })
  const lines = outputFiles.flatMap(({ text }) => text.split('\n'))
  expect(lines.filter((line) => /\P{ASCII}/u.test(line))).toEqual([])
})

test('the bundle does not import node:http, which would load undici', () => {
  const imports = [...bundle().values()].flatMap((text) => text.match(/from "node:https?"/g) ?? [])
  expect(new Set(imports)).toEqual(new Set(['from "node:https"']))
})

test('the list of commands loads only their definitions', async () => {
  const { metafile } = await build({
    entryPoints: ['src/commands/all-commands.ts'],
    bundle: true,
    platform: 'node',
    write: false,
    metafile: true,
    plugins: [
      {
        name: 'without lazy imports',
        setup: (plugin) =>
          plugin.onResolve({ filter: /run\.ts$/ }, ({ kind }) =>
            kind === 'dynamic-import' ? { external: true } : undefined,
          ),
      },
    ],
  })
  const others = Object.keys(metafile.inputs).filter(
    (path) => !/(definition|flags?)\.ts$/.test(path),
  )
  expect(others).toEqual(['src/commands/all-commands.ts'])
})
