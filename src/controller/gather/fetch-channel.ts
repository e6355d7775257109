/**
 * Only fetches: sends the HTTP request to a release channel and returns the version in the
 * response. Whether and when a Plan resolves to that version is decided in src/rollout/plans/.
 */
import { bounded } from '../../base/plain-text.ts'
import { channelHeaders, checkChannelURL, interpretAnswer, withdrawnBy } from '../../suc/channel.ts'
import { readClusterID } from './cluster-id.ts'
import type { Reader, Sources } from './reader.ts'

/** The error quotes the response, and goes into the Plan's status. */
const MAX_ERROR_LENGTH = 1_024

const neverAborted = new AbortController().signal

export function channelReader({
  process: { outside, log },
  client,
  settings,
  metrics,
}: Sources): Reader<'channel'> {
  let clusterID: string | undefined

  return {
    maxPauseMs: 300_000,
    // A Plan's first answer counts at once, so it must not be one from before the Plan was pinned.
    brief: true,
    async read({ about: url, latestVersion }) {
      clusterID ??= await readClusterID(client).catch((error: unknown) => {
        log.debug('cannot read the cluster ID, querying the release channel without it', { error })
        return undefined
      })
      const urlError = checkChannelURL(url)
      if (urlError !== undefined) throw new Error(urlError)
      let answer: ReturnType<typeof interpretAnswer>
      let withdrawn: readonly string[]
      try {
        const response = await outside.get(
          url,
          channelHeaders(clusterID ?? '', latestVersion),
          settings.channelTimeoutMs,
          neverAborted,
        )
        answer = interpretAnswer(url, response, latestVersion)
        withdrawn = withdrawnBy(response)
      } catch (error) {
        metrics.channelPolled('error')
        throw error
      }
      metrics.channelPolled(answer.is === 'Ok' ? 'resolved' : 'refused')
      if (withdrawn.length > 0)
        return { version: answer.is === 'Ok' ? answer.version : undefined, withdrawn }
      if (answer.is === 'Failed') throw new Error(bounded(answer.error, MAX_ERROR_LENGTH))
      return answer.version
    },
  }
}
