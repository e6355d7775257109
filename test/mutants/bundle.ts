import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build } from 'esbuild'

/** The project's folder: programs run from dist/dev. */
export const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))))

export interface BundleOptions {
  /** Other contents for source files, by path from the project's folder. */
  readonly changed?: ReadonlyMap<string, string>
  /** Modules to use in place of packages. */
  readonly alias?: Record<string, string>
}

/** Bundles programs or tests into one file, which runs them in this order. */
export async function bundle(
  entries: readonly string[],
  output: string,
  { changed, alias = {} }: BundleOptions = {},
): Promise<void> {
  await build({
    stdin: {
      contents: entries.map((entry) => `import ${JSON.stringify(`./${entry}`)}`).join('\n'),
      resolveDir: root,
    },
    absWorkingDir: root,
    outfile: output,
    bundle: true,
    format: 'esm',
    platform: 'node',
    alias,
    external: ['@jest/*', 'jest-circus', 'jest-mock'],
    target: 'node20',
    logLevel: 'error',
    banner: {
      js: "import { createRequire as __createRequire } from 'node:module';const require = __createRequire(import.meta.url);",
    },
    plugins: [
      {
        name: 'changed',
        setup(pluginBuild) {
          pluginBuild.onLoad({ filter: /\.ts$/ }, ({ path }) => {
            const contents = changed?.get(path.slice(root.length + 1)) ?? readFileSync(path, 'utf8')
            // Tests find their files beside them.
            return {
              contents: contents.replaceAll(
                'import.meta.url',
                JSON.stringify(pathToFileURL(path).href),
              ),
              loader: 'ts',
            }
          })
        },
      },
    ],
  })
}
