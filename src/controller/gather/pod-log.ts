/** Reads the end of a pod's log, which is stored with a failure in the node record. */
import type { Reader, Sources } from './reader.ts'

/**
 * The API server applies `limitBytes` from the first of the lines, so a low limit would cut off the
 * last ones, which contain the error.
 */
const QUERY = { tailLines: '20', limitBytes: '65536' }

export const logReader = ({ client }: Sources): Reader<'log'> => ({
  brief: true,
  read: ({ namespace, pod }) =>
    client.text(`/api/v1/namespaces/${namespace}/pods/${pod}/log`, { query: QUERY, retries: 1 }),
})
