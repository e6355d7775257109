/**
 * SUC's protocol for release channels: the headers to send, and the version that a response names
 * (status 302). The request is made elsewhere.
 */
import { isVersionName } from '../api/policy/release.ts'
import { isKubernetesVersion, toTagForm } from '../api/releases/version.ts'
import type { OutsideResponse } from '../base/process.ts'
import { withoutPassword } from '../base/url.ts'
import { goQuote } from '../kube/objects/go-quote.ts'
import { type GoURL, lastElement, parseGoURL, resolvedPath, unescapedPath } from './go-url.ts'

/**
 * Headers of the request. Unknown values are left out. `clusterID` is the UID of namespace
 * kube-system.
 */
export function channelHeaders(clusterID: string, latestVersion: string): Record<string, string> {
  return {
    ...(clusterID === '' ? {} : { 'X-SUC-Cluster-ID': clusterID }),
    ...(latestVersion === '' ? {} : { 'X-SUC-Latest-Version': latestVersion }),
  }
}

/**
 * Returns what is wrong with a channel's URL, before anything is sent; undefined when it is valid.
 */
export function checkChannelURL(url: string): string | undefined {
  const parsed = parseGoURL(url)
  return parsed.is === 'Ok' ? undefined : parsed.error
}

/** In responses of `drover channel`: the versions that have turned out to be bad, with commas. */
export const WITHDRAWN_HEADER = 'x-drover-withdrawn'

/** The versions in that header, with each `+` replaced by `-`. */
export const withdrawnBy = ({ status, headers }: OutsideResponse): readonly string[] =>
  (status === 302 || status === 503 ? (headers[WITHDRAWN_HEADER] ?? '') : '')
    .split(',')
    .map((name) => toTagForm(name.trim()))
    .filter(isTagName)

export type ChannelAnswer =
  /** `resolved` is the text as found, `version` has each `+` replaced by `-`. */
  | { readonly is: 'Ok'; readonly resolved: string; readonly version: string }
  | { readonly is: 'Failed'; readonly error: string }

/**
 * Returns the version that a response names. An HTML page, a redirect to a page that is not a
 * release, or another kind of redirect is rejected with its cause. Redirects are never followed.
 * (SUC uses the last element of the requested URL for any status from 200 to 399 except 302.)
 */
export function interpretAnswer(
  url: string,
  answer: OutsideResponse,
  latestVersion = '',
): ChannelAnswer {
  const requested = parseGoURL(url)
  if (requested.is === 'Failed') return requested
  if (answer.status === 302)
    return fromLocation(url, requested.url, answer.headers['location'] ?? '', latestVersion)
  if (answer.status < 200 || answer.status > 399)
    return { is: 'Failed', error: `unexpected response: ${answer.statusLine}${causeIn(answer)}` }
  return fromPage(requested.url, answer)
}

/** `drover channel` says why it has no release. */
function causeIn({ status, body }: OutsideResponse): string {
  const message = status === 503 ? /"message":"([^"\\]{1,200})"/.exec(body)?.[1] : undefined
  return message === undefined ? '' : `: ${message}`
}

function fromLocation(
  url: string,
  requested: GoURL,
  location: string,
  latestVersion: string,
): ChannelAnswer {
  if (location === '') return { is: 'Failed', error: 'http: no Location header in response' }
  const target = parseGoURL(location)
  if (target.is === 'Failed') {
    return {
      is: 'Failed',
      error:
        `Get ${goQuote(withoutPassword(url))}: ` +
        `failed to parse Location header ${goQuote(withoutPassword(location))}: ${target.error}`,
    }
  }
  const path = resolvedPath(requested, target.url)
  const resolved = lastElement(path)
  // A channel that has named RKE2 or K3s versions does not switch to other kinds of names. The
  // guards against downgrades would no longer apply.
  const hadKubernetes = isKubernetesVersion(latestVersion)
  const isRelease = hadKubernetes
    ? isKubernetesVersion(resolved)
    : /^v?\d/.test(resolved) || !isOtherPage(path, location, requested)
  if (isTagName(resolved) && isRelease) return found(resolved)
  return {
    is: 'Failed',
    error:
      `the channel redirects to ${goQuote(withoutPassword(location))}, ` +
      `but ${goQuote(resolved)} is not a version such as v1.33.4+rke2r1${hadKubernetes ? '' : ' or 1.2'}`,
  }
}

/** SUC also accepts a URL that is not a channel but ends with a version, so it works here too. */
function fromPage(requested: GoURL, answer: OutsideResponse): ChannelAnswer {
  if (answer.status >= 300) {
    const location = answer.headers['location']
    const target = location === undefined ? '' : ` to ${goQuote(withoutPassword(location))}`
    return {
      is: 'Failed',
      error:
        `the channel responded with ${answer.statusLine}${target}; ` +
        'expected a 302 redirect to a version',
    }
  }
  if (isHTML(answer))
    return {
      is: 'Failed',
      error:
        `the channel responded with ${answer.statusLine} and an HTML page; ` +
        'expected a 302 redirect to a version',
    }
  const resolved = lastElement(unescapedPath(requested))
  // Without a digit it is the name of a channel, such as `stable`, whose server has not redirected.
  if (isTagName(resolved) && /\d/.test(resolved)) return found(resolved)
  return {
    is: 'Failed',
    error:
      `the channel responded with ${answer.statusLine} instead of a 302 redirect, ` +
      `and ${goQuote(resolved)} in its URL is not a version`,
  }
}

function found(resolved: string): ChannelAnswer {
  return { is: 'Ok', resolved, version: toTagForm(resolved) }
}

/** The version becomes a label's value and an image's tag. */
const isTagName = (text: string): boolean => isVersionName(text) && /[0-9A-Za-z]$/.test(text)

/** Where GitHub and GitLab send a request for the latest release. Any name is a release there. */
const RELEASE_PATH = /\/(?:releases\/tag|-\/releases)\/./

const LOGIN_PATH =
  /\/(?:log[_-]?[io]n|sign[_-]?in|sso|saml2?|oauth2?|oidc|auth(?:n|orize|enticate)?|sessions?|captive|portal)(?:[/.]|$)/i

/** A login page is told where to send the user afterwards. */
const LOGIN_QUERY =
  /[?&](?:redirect(?:_?ur[il]|_to)?|return_?(?:to|url)|next|continue|rd|client_id|SAMLRequest)=/i

const PAGE_NAME =
  /^(?:releases?|tags?|latest|channels?|downloads?|index|home|welcome|error|not[_-]?found|blocked|denied|forbidden|unauthorized|maintenance|.*\.(?:html?|php|aspx?|jsp|cgi))$/i

/**
 * Returns true for a redirect to a login page, an overview or an error page, or to the channel
 * itself under another scheme or host.
 */
function isOtherPage(path: string, location: string, requested: GoURL): boolean {
  if (RELEASE_PATH.test(path)) return false
  const isChannel = path.replace(/\/+$/, '') === unescapedPath(requested).replace(/\/+$/, '')
  return (
    isChannel ||
    LOGIN_PATH.test(path) ||
    LOGIN_QUERY.test(location) ||
    PAGE_NAME.test(lastElement(path))
  )
}

function isHTML({ headers, body }: OutsideResponse): boolean {
  return (
    /\bhtml\b/i.test(headers['content-type'] ?? '') || /^\s*<(?:!doctype html|html)\b/i.test(body)
  )
}
