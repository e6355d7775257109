/** Fetches files with curl and images with skopeo. Both retry, and use the usual proxy variables. */
import { execFile } from 'node:child_process'
import { devNull } from 'node:os'

const TRANSFER_MS = 30 * 60_000

function transfer(source: string, program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { timeout: TRANSFER_MS }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout)
      const why = error.killed ? 'it took too long' : stderr.trim() || error.message
      reject(new Error(`Cannot download ${source}: ${why}`))
    })
  })
}

const CURL = ['--silent', '--show-error', '--retry', '3', '--speed-time', '60']

const curl = (url: string, ...options: readonly string[]): Promise<string> =>
  transfer(url, 'curl', [...CURL, ...options, url])

export const fetchText = (url: string): Promise<string> => curl(url, '--fail', '--location')

export async function fetchFile(url: string, file: string): Promise<void> {
  await curl(url, '--fail', '--location', '--output', file)
}

/** Empty if the URL does not redirect. */
export const redirectOf = (url: string): Promise<string> =>
  curl(url, '--fail', '--output', devNull, '--write-out', '%{redirect_url}')

export async function isPublished(url: string): Promise<boolean> {
  const status = await curl(
    url,
    '--location',
    '--head',
    '--output',
    devNull,
    '--write-out',
    '%{http_code}',
  )
  if (status !== '200' && status !== '404')
    throw new Error(`Cannot download ${url}: HTTP ${status}`)
  return status === '200'
}

/** skopeo checks each manifest and layer that is named by a digest. */
export async function fetchImage(
  registry: string,
  image: string,
  destination: string,
  options: readonly string[] = [],
): Promise<void> {
  const [scheme, address] = registry.split('://')
  const source = `${address}/${image}`
  const copy = ['copy', '--quiet', '--retry-times=3', `--src-tls-verify=${scheme === 'https'}`]
  await transfer(source, 'skopeo', [...copy, ...options, `docker://${source}`, destination])
}
