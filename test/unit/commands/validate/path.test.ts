/** The annotation with a Plan's steps, as people write it in Git. */
import { expect, test } from '@jest/globals'
import { plan, validateObjects } from '../../../support/validate/kit.ts'

function errorsWith(path: string): string[] {
  const base = plan({ version: 'v1.35.9+rke2r2' })
  const metadata = { ...base.metadata, annotations: { 'upgrade.drover.io/path': path } }
  return validateObjects({ ...base, metadata })
    .filter(({ severity }) => severity === 'error')
    .map(({ message }) => message)
}

test.each([',', ', ', '\r\n', '\u00a0'])('releases can be separated by %j', (separator) => {
  expect(errorsWith(`v1.34.12-rke2r1${separator}v1.35.9+rke2r2/or-lower${separator}`)).toEqual([])
})

test('a path that the controller would refuse is an error', () => {
  expect(errorsWith('v1.34,v1.35.9+rke2r2')).toEqual([
    expect.stringContaining('"v1.34" is not a release'),
  ])
})
