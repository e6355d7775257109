/** Reads the version that a release channel names. */
import { channelHeaders, checkChannelURL, interpretAnswer } from '../../suc/channel.ts'
import { findNamespace } from './namespace.ts'
import type { Reader, Sources } from './reader.ts'

const never = new AbortController().signal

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
      log.debug('cluster id not known, asking the channel without it', { error })
    }
  }

  return {
    maxPauseMs: 300_000,
    async read({ about: url, latestVersion }) {
      if (clusterID === undefined) await readClusterID()
      const bad = checkChannelURL(url)
      if (bad !== undefined) throw new Error(bad)
      let answer: ReturnType<typeof interpretAnswer>
      try {
        const response = await outside.get(
          url,
          channelHeaders(clusterID ?? '', latestVersion),
          settings.channelTimeoutMs,
          never,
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
