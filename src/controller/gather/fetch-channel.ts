/**
 * Only fetches: sends the HTTP request to a release channel and returns the version in the
 * response. Whether and when a Plan resolves to that version is decided in src/rollout/plans/.
 */
import { channelHeaders, checkChannelURL, interpretAnswer } from '../../suc/channel.ts'
import { findNamespace } from './namespace.ts'
import type { Reader, Sources } from './reader.ts'

const neverAborted = new AbortController().signal

export function channelReader({
  process: { outside, log },
  client,
  settings,
  metrics,
}: Sources): Reader<'channel'> {
  let clusterID: string | undefined

  /**
   * The request to a channel identifies the cluster by the UID of the namespace kube-system, as in
   * SUC.
   */
  async function readClusterID(): Promise<void> {
    try {
      clusterID = (await findNamespace(client, 'kube-system'))?.metadata?.uid ?? ''
    } catch (error) {
      log.debug('cannot read the cluster ID, querying the release channel without it', { error })
    }
  }

  return {
    maxPauseMs: 300_000,
    async read({ about: url, latestVersion }) {
      if (clusterID === undefined) await readClusterID()
      const urlError = checkChannelURL(url)
      if (urlError !== undefined) throw new Error(urlError)
      let answer: ReturnType<typeof interpretAnswer>
      try {
        const response = await outside.get(
          url,
          channelHeaders(clusterID ?? '', latestVersion),
          settings.channelTimeoutMs,
          neverAborted,
        )
        answer = interpretAnswer(url, response, latestVersion)
      } catch (error) {
        metrics.channelPolled('error')
        throw error
      }
      metrics.channelPolled(answer.ok ? 'resolved' : 'refused')
      if (!answer.ok) throw new Error(answer.error)
      return answer.version
    },
  }
}
