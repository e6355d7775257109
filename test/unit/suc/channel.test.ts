import { describe, expect, test } from '@jest/globals'
import type { Track } from '../../../src/api/state/plan-state.ts'
import type { OutsideResponse } from '../../../src/base/process.ts'
import { considerSighting, trimmed } from '../../../src/rollout/plans/sightings.ts'
import { channelHeaders, checkChannelURL, interpretAnswer } from '../../../src/suc/channel.ts'
import { fc } from '../../support/fast-check.ts'
import { MINUTE } from '../../support/time.ts'

const URL_ = 'https://update.rke2.io/v1-release/channels/stable'

function answer(
  statusLine: string,
  headers: Record<string, string> = {},
  body = '',
): OutsideResponse {
  return { status: Number(statusLine.split(' ')[1]), statusLine, headers, body }
}

const redirect = (location: string): OutsideResponse => answer('HTTP/1.1 302 Found', { location })
const read = (url: string, response: OutsideResponse): string =>
  textOf(interpretAnswer(url, response))

function textOf(result: ReturnType<typeof interpretAnswer>): string {
  return result.is === 'Ok' ? result.version : `error: ${result.error}`
}

describe('channelHeaders', () => {
  test('leaves out unknown values', () => {
    expect(channelHeaders('', '')).toEqual({})
    expect(channelHeaders('uid', 'v1')).toEqual({
      'X-SUC-Cluster-ID': 'uid',
      'X-SUC-Latest-Version': 'v1',
    })
  })
})

describe('checkChannelURL', () => {
  test('returns the error of Go for a URL that cannot be parsed', () => {
    expect(checkChannelURL(URL_)).toBeUndefined()
    expect(checkChannelURL('http://[::1/x')).toBe(`parse "http://[::1/x": missing ']' in host`)
  })
})

describe('interpretAnswer', () => {
  test.each([
    'HTTP/1.1 101 Switching Protocols',
    'HTTP/1.1 199 Odd',
    'HTTP/1.1 400 Bad Request',
    'HTTP/1.1 600 Odd',
  ])('refuses %s', (statusLine) => {
    expect(read(URL_, answer(statusLine))).toBe(`error: unexpected response: ${statusLine}`)
  })

  test.each([
    ['https://github.com/rancher/rke2/releases/tag/v1.33.4%2Brke2r1', 'v1.33.4-rke2r1'],
    ['v1.33.4+k3s1', 'v1.33.4-k3s1'],
    ['/releases/v1.34.0-rc2+rke2r1/', 'v1.34.0-rc2-rke2r1'],
    ['/releases/1.2.3', '1.2.3'],
    ['/ubuntu/20.04', '20.04'],
    ['/x/v1', 'v1'],
    ['/releases/v0.3.13-suc', 'v0.3.13-suc'],
    ['/releases/release-2026.1', 'release-2026.1'],
    ['/flatcar/stable-3815.2.0', 'stable-3815.2.0'],
    ['/debian/bookworm', 'bookworm'],
    ['https://github.com/example/auth/releases/tag/latest', 'latest'],
  ])('takes the version from a redirection to %s', (location, version) => {
    expect(read(URL_, redirect(location))).toBe(version)
  })

  test.each([
    '/login',
    'https://example.com',
    '/releases/latest',
    'https://github.com/rancher/rke2/releases',
    '/users/sign_in',
    '/cdn-cgi/access/login/host1.example.com',
    '/start?rd=%2Fstable',
    '/block2.html',
    'https://www.example.com/v1-release/channels/stable/',
    '/_r1',
    '/v1.2.3-',
    '/v1.2.3+a b',
    `/v1.2.3-${'x'.repeat(60)}`,
  ])('refuses a redirection to %s and names it', (location) => {
    expect(read(URL_, redirect(location))).toMatch(
      /^error: the channel redirects to ".*", but ".*" is not a version such as/,
    )
  })

  test('refuses an unknown name from a channel that has named a release of RKE2', () => {
    const after = (latestVersion: string) =>
      textOf(interpretAnswer(URL_, redirect('/guest/wifi2'), latestVersion))
    expect(after('v1.33.4-rke2r1')).toContain('"wifi2" is not a version')
    expect(after('wifi1')).toBe('wifi2')
  })

  test('refuses an HTML page, even if its URL ends in a version', () => {
    const page = answer('HTTP/1.1 200 OK', { 'content-type': 'text/html; charset=utf-8' }, '<html>')
    expect(read('https://github.com/rancher/rke2/releases/tag/v1.33.4+rke2r1', page)).toBe(
      'error: the channel responded with HTTP/1.1 200 OK and an HTML page; expected a 302 redirect to a version',
    )
    expect(
      read('https://x/v1.33.4+rke2r1', answer('HTTP/1.1 200 OK', {}, '\n<!DOCTYPE html>')),
    ).toContain('an HTML page')
  })

  test('takes the version from the URL of a successful answer, if there is one', () => {
    expect(read('https://x/v1.33.4%2Brke2r1?a=/b', answer('HTTP/1.1 200 OK'))).toBe(
      'v1.33.4-rke2r1',
    )
    expect(read('https://x/release-2026.1', answer('HTTP/1.1 200 OK'))).toBe('release-2026.1')
    expect(read(URL_, answer('HTTP/1.1 200 OK'))).toContain('"stable" in its URL is not a version')
  })

  test('refuses redirections other than 302 and names them', () => {
    expect(
      read(
        URL_,
        answer('HTTP/1.1 301 Moved Permanently', { location: 'https://new.example/v1.2.3' }),
      ),
    ).toBe(
      'error: the channel responded with HTTP/1.1 301 Moved Permanently to "https://new.example/v1.2.3"; expected a 302 redirect to a version',
    )
  })

  test('returns only versions that are valid as label and image tag', () => {
    fc.assert(
      fc.property(
        fc.string({ unit: fc.constantFrom(...'v1.2.30+-_rke2rk3sabc/%'.split('')) }),
        (text) => {
          const result = interpretAnswer(URL_, redirect(`/x/v1.2.3${text}`))
          if (result.is === 'Ok')
            expect(result.version).toMatch(/^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/)
        },
      ),
      { numRuns: 2000 },
    )
  })

  test('hides a password in the URL', () => {
    expect(read('https://user:secret@x/y', redirect('/%zz'))).toContain(
      'Get "https://user:***@x/y"',
    )
  })
})

const [A, B] = ['v1.33.3-rke2r1', 'v1.33.4-rke2r1']

type Answers = readonly (readonly [atMs: number, version: string])[]

/** Returns the track after each answer of the channel. */
function tracks(answers: Answers): Track[] {
  let track: Track = {}
  return answers.map(([atMs, version]) => {
    track = considerSighting(track, { version, atMs }, atMs, MINUTE)
    return track
  })
}

const watch = (answers: Answers) => tracks(answers).map((track) => track.answer)

/** The channel names each version for an hour. */
const lasting = (...versions: string[]): Track =>
  tracks(
    versions.flatMap((version, hour) =>
      [0, 1].map((n) => [(60 * hour + n) * MINUTE, version] as const),
    ),
  ).at(-1) ?? {}

const listed = ({ seen = [] }: Track) =>
  seen.map(({ version, withdrawnAt }) => (withdrawnAt === undefined ? version : `not ${version}`))

describe('considerSighting', () => {
  test('takes the first answer at once', () => {
    expect(watch([[0, A]])).toEqual([A])
  })

  test('takes a new version when the channel has named it for the agreement time', () => {
    expect(
      watch([
        [0, A],
        [1000, B],
        [MINUTE, B],
        [MINUTE + 1000, B],
      ]),
    ).toEqual([A, A, A, B])
  })

  test('restarts the agreement time when another answer comes in between', () => {
    expect(
      watch([
        [0, A],
        [1000, B],
        [2000, A],
        [MINUTE + 2000, B],
        [2 * MINUTE + 2000, B],
      ]),
    ).toEqual([A, A, A, A, B])
  })

  test('marks the releases above a lasting lower answer as withdrawn', () => {
    expect(lasting(A, B, A)).toEqual({
      answer: A,
      seen: [
        { version: A, at: 0 },
        { version: B, at: 61 * MINUTE, withdrawnAt: 121 * MINUTE },
      ],
    })
    expect(listed(lasting('v1.10.0', 'v1.9.0', 'v1.11.0'))).toEqual([
      'v1.9.0',
      'not v1.10.0',
      'v1.11.0',
    ])
  })

  test('counts the age of a release anew when it returns', () => {
    expect(lasting(A, B, A, B).seen?.at(-1)).toEqual({ version: B, at: 181 * MINUTE })
  })

  test('withdraws nothing when versions cannot be compared', () => {
    expect(listed(lasting('v1.33.4-rke2r1', 'v1.33.3-k3s1'))).toEqual([
      'v1.33.4-rke2r1',
      'v1.33.3-k3s1',
    ])
    expect(listed(lasting('stable', 'latest', 'stable'))).toEqual(['latest', 'stable'])
  })

  test('keeps twelve releases: the one in use, the oldest that wait, and the newest', () => {
    const all = Array.from({ length: 30 }, (_, patch) => `v1.33.${patch}-k3s1`)
    expect(listed(trimmed(lasting(...all), all[5]))).toEqual([...all.slice(3, 14), all[29]])
  })

  test('confirms an answer of two responses only when both were repeated', () => {
    const after = (track: Track, oldest: number, newest: number) =>
      considerSighting(
        track,
        { version: B, atMs: newest * MINUTE, oldestMs: oldest * MINUTE },
        0,
        MINUTE,
      )
    const first = after({ answer: A }, 0, 10)
    expect(
      [after(first, 10, 10), after(first, 10, 11), after(first, 11, 11)].map(
        ({ answer }) => answer,
      ),
    ).toEqual([A, A, B])
  })

  test('ends the wait although the clock was set back', () => {
    expect(
      watch([
        [10 * MINUTE, A],
        [10 * MINUTE, B],
        [0, B],
        [MINUTE, B],
      ]),
    ).toEqual([A, A, A, B])
  })

  const VERSIONS = [A, B, 'v1.33.4-rke2r2', 'v1.34.0-rke2r1', 'v1.34.0-rc1-rke2r1']
  const sightings = fc
    .array(fc.tuple(fc.integer({ min: 1, max: 2 * MINUTE }), fc.constantFrom(...VERSIONS)), {
      minLength: 1,
      maxLength: 60,
    })
    .map((steps) => {
      let at = 0
      return steps.map(([gap, version]) => [(at += gap), version] as const)
    })

  test('changes only to a higher version that the channel has named without interruption for the agreement time', () => {
    fc.assert(
      fc.property(sightings, (seen) => {
        const inForce = watch(seen)
        for (let i = 1; i < seen.length; i++) {
          const [before, now] = [inForce[i - 1] ?? '', inForce[i] ?? '']
          if (now === before) continue
          let run = i
          while (run > 0 && seen[run - 1]?.[1] === now) run--
          expect((seen[i]?.[0] ?? 0) - (seen[run]?.[0] ?? 0)).toBeGreaterThanOrEqual(MINUTE)
        }
      }),
    )
  })

  test('does not change when a channel alternates between two versions', () => {
    const answers = Array.from({ length: 50 }, (_, i) => [i * MINUTE, i % 2 ? A : B] as const)
    expect(new Set(watch(answers))).toEqual(new Set([B]))
  })

  test('takes the highest version when the channel stays with it', () => {
    fc.assert(
      fc.property(sightings, (seen) => {
        const last = seen.at(-1)?.[0] ?? 0
        const settled = [1, 2].map(
          (minutes) => [last + minutes * MINUTE, 'v1.35.0-rke2r1'] as const,
        )
        expect(watch([...seen, ...settled]).at(-1)).toBe('v1.35.0-rke2r1')
      }),
    )
  })
})
