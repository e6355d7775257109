/** Bundles code from a checkout, and loads it into this process. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, type BuildOptions } from 'esbuild'

/** The bundled CommonJS packages call `require`. */
const REQUIRE =
  "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);"

interface BundleOptions extends Pick<BuildOptions, 'define' | 'plugins'> {
  /** Code that runs first, and that `define` does not change. */
  readonly preamble?: string
}

/** @param entry a module whose imports are relative to the checkout */
export async function importBundle<T>(
  checkout: string,
  entry: string,
  { preamble = '', ...options }: BundleOptions = {},
): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'drover-release-'))
  const outfile = join(folder, 'release.mjs')
  try {
    await build({
      ...options,
      stdin: { contents: entry, resolveDir: checkout },
      bundle: true,
      platform: 'node',
      format: 'esm',
      banner: { js: REQUIRE + preamble },
      outfile,
    })
    return (await import(pathToFileURL(outfile).href)) as T
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
