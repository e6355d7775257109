/** A server-side dry run of a pod: whether admission would accept it. */
import type { Reader, Sources } from './reader.ts'

export const podDryRunReader = ({ client }: Sources): Reader<'dryRun'> => ({
  maxPauseMs: 60_000,
  async read({ namespace, pod }) {
    await client.create(`/api/v1/namespaces/${namespace}/pods`, pod, { dryRun: true })
    return true
  },
})
