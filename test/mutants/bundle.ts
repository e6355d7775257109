import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, type BuildOptions, type Plugin, transform } from 'esbuild'

/** The project's folder: programs run from dist/dev. */
export const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))))

/** Other contents for source files, by path from the project's folder. */
export type Changed = ReadonlyMap<string, string>

export const BUILD_OPTIONS = {
  absWorkingDir: root,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node20',
  logLevel: 'error',
} satisfies BuildOptions

/** Bundles a program or a test into one file. */
export async function bundle(
  entry: string,
  output: string,
  changed: Changed = new Map(),
): Promise<void> {
  await build({
    ...BUILD_OPTIONS,
    entryPoints: [entry],
    outfile: output,
    external: ['@jest/*'],
    banner: {
      js: "import { createRequire as __createRequire } from 'node:module';const require = __createRequire(import.meta.url);",
    },
    plugins: [changedSources(changed)],
  })
}

export const changedSources = (changed: Changed): Plugin => ({
  name: 'changed',
  setup(pluginBuild) {
    pluginBuild.onLoad({ filter: /\.ts$/ }, async ({ path }) => {
      const contents = changed.get(path.slice(root.length + 1)) ?? readFileSync(path, 'utf8')
      if (!contents.includes('import.meta.url')) return { contents, loader: 'ts' }
      // Tests find their files beside them.
      const define = { 'import.meta.url': JSON.stringify(pathToFileURL(path).href) }
      const { code } = await transform(contents, { loader: 'ts', sourcefile: path, define })
      return { contents: code, loader: 'js' }
    })
  },
})
