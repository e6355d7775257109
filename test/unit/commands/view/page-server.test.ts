import { request } from 'node:http'
import { createHash } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { type PageServer, servePage } from '../../../../src/commands/view/page-server.ts'
import { example } from '../../../support/view/states.ts'

let server: PageServer
beforeAll(async () => {
  server = await servePage({ view: () => example, silentMs: () => 7_900 }, 0)
})
afterAll(() => server.close())

interface Got {
  readonly status: number | undefined
  readonly headers: Readonly<Record<string, unknown>>
  readonly body: string
}

/** `fetch` does not let anybody choose the Host header. */
const get = (path: string, host = 'localhost:1', method = 'GET') =>
  new Promise<Got>((resolve, reject) => {
    const sent = request(new URL(path, server.url), { method, headers: { host } }, (response) => {
      let body = ''
      response.setEncoding('utf8').on('data', (data: string) => (body += data))
      response.on('end', () =>
        resolve({ status: response.statusCode, headers: response.headers, body }),
      )
    })
    sent.on('error', reject).end()
  })

test('the view, and how many seconds ago the API server was heard', async () => {
  const { status, headers, body } = await get('/view.json')

  expect([status, headers['age'], JSON.parse(body)]).toEqual([200, '7', example])
})

test('the page may run its own script and style only', async () => {
  const { headers, body } = await get('/')
  const policy = String(headers['content-security-policy'])

  expect(policy).toContain("default-src 'none'")
  expect(policy).not.toContain('unsafe')
  for (const tag of ['script', 'style']) {
    const [, text, ...others] = body.split(new RegExp(`</?${tag}>`))
    expect(others).toHaveLength(1)
    expect(policy).toContain(
      `${tag}-src 'sha256-${createHash('sha256').update(text!).digest('base64')}'`,
    )
  }
  expect(body).not.toMatch(/(?:src|href)="(?!data:)/)
})

test('a web site whose name points to this machine gets nothing', async () => {
  for (const host of [
    'evil.example',
    'evil.example:8080',
    'localhost.evil.example',
    '127.0.0.1.evil.example:1',
  ])
    expect([host, (await get('/view.json', host)).status]).toEqual([host, 403])
  for (const host of ['127.0.0.1:8080', '[::1]:8080', 'localhost'])
    expect([host, (await get('/view.json', host)).status]).toEqual([host, 200])
})

test('only GET, and only two paths', async () => {
  expect((await get('/', 'localhost', 'POST')).status).toBe(405)
  expect((await get('/other')).status).toBe(404)
})

test('a port that is taken', async () => {
  const { port } = new URL(server.url)
  await expect(
    servePage({ view: () => example, silentMs: () => 0 }, Number(port)),
  ).rejects.toMatchObject({
    code: 'AddressUnavailable',
    message: expect.stringMatching(new RegExp(`:${port}: `)),
    hint: expect.stringContaining('--port'),
  })
})
