import { describe, expect, test } from '@jest/globals'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import { NOTIFY_EVENTS } from '../../../../src/api/policy/notify.ts'

const url = 'https://hooks.example.com/x'
const secretRef = { name: 'slack', key: 'url' }
const format = 'Generic'
const ALL = Object.keys(NOTIFY_EVENTS)

function read(notify: unknown) {
  const view = decodePolicy({
    metadata: { name: 'told', namespace: 'system-upgrade' },
    spec: { planNames: ['p'], notify },
  } as never)
  return view?.is === 'Ok' ? view.policy.spec.notify : view?.error
}

describe('notify is decoded', () => {
  test.each([[undefined], [null], [[]]])('%j: no webhook', (notify) => {
    expect(read(notify)).toEqual([])
  })

  test('a URL or a Secret; without events it gets all', () => {
    const webhooks = [
      { url },
      { url: 'http://in-cluster.example:8080/', events: [] },
      { secretRef, events: null },
    ]
    expect(read(webhooks)).toEqual([
      { to: { is: 'url', url }, format, events: ALL },
      { to: { is: 'url', url: 'http://in-cluster.example:8080/' }, format, events: ALL },
      { to: { is: 'secret', ...secretRef }, format, events: ALL },
    ])
  })

  test.each(['Generic', 'Teams', 'GoogleChat'])('the format %s', (name) => {
    expect(read([{ url, format: name }])).toMatchObject([{ format: name }])
  })

  test('events are sorted and unique', () => {
    expect(read([{ url, events: ['RolloutComplete', 'NodeFailed', 'NodeFailed'] }])).toEqual([
      { to: { is: 'url', url }, format, events: ['NodeFailed', 'RolloutComplete'] },
    ])
  })
})

describe('notify is refused', () => {
  test.each([
    [
      'neither a URL nor a Secret',
      [{}],
      'spec.notify[0]: must specify exactly one of url or secretRef',
    ],
    [
      'both',
      [{ url }, { url, secretRef }],
      'spec.notify[1]: must specify exactly one of url or secretRef',
    ],
    [
      'a URL of another kind',
      [{ url: 'ftp://example.com' }],
      'spec.notify[0].url: must be an http or https URL',
    ],
    [
      'no URL at all',
      [{ url: 'hooks.example.com/x' }],
      'spec.notify[0].url: must be an http or https URL',
    ],
    ['an empty URL', [{ url: '' }], 'spec.notify[0].url: must be an http or https URL'],
    ['a Secret without a key', [{ secretRef: { name: 'slack' } }], 'spec.notify[0].secretRef.key'],
    [
      'a Secret without a name',
      [{ secretRef: { name: '', key: 'url' } }],
      'spec.notify[0].secretRef.name: must not be empty',
    ],
    [
      'a Secret of another namespace',
      [{ secretRef: { ...secretRef, namespace: 'kube-system' } }],
      'spec.notify[0].secretRef',
    ],
    ['an event that is not known', [{ url, events: ['NodeDone'] }], 'spec.notify[0].events[0]'],
    ['a format that is not known', [{ url, format: 'teams' }], 'spec.notify[0].format'],
    ['a field that is not known', [{ url, chanel: '#ops' }], 'chanel'],
    ['no list', { url }, 'spec.notify'],
    ['more than ten', Array(11).fill({ url }), 'spec.notify: must have at most 10 items'],
  ])('%s, with the name of the field', (_, notify, error) => {
    expect(read(notify)).toContain(error)
  })

  test('and the error does not contain a URL', () => {
    for (const notify of [
      [{ url, secretRef }],
      [{ url, events: ['x'] }],
      [{ url: 'ftp://hooks.example.com/x' }],
    ])
      expect(read(notify)).not.toContain('hooks.example.com')
  })
})
