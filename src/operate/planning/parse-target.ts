/** Parses the version that is given with `--to`. */
import { parseVersion, type Version } from '../../api/releases/version.ts'
import { DroverError } from '../../base/errors.ts'

/**
 * Accepts a release with or without its `v`, and in the form of an image tag. The result's `text`
 * is the name of the release, such as `v1.35.6+rke2r1`.
 * @throws DroverError `Usage`, with the form to use
 */
export function parseTarget(given: string): Version {
  const text = given
    .trim()
    .replace(/^[vV]?/, 'v')
    .replace(/^([^+]*?)[-+](rke2r|k3s)/i, (_, core: string, name: string) => {
      return `${core}+${name.toLowerCase()}`
    })
  const version = parseVersion(text)
  if (version !== undefined) return version
  const [, minor = '1.35', patch] = /^v(\d+\.\d+)(\.\d+)?/.exec(text) ?? []
  const core = `v${minor}${patch ?? '.PATCH'}`
  throw new DroverError(
    'Usage',
    `invalid value ${JSON.stringify(given)} for --to: must be a version of RKE2 or K3s, stable or latest`,
    { retry: 'never', hint: `Use the form ${core}+rke2r1 or ${core}+k3s1` },
  )
}
