import type { Client } from '../../../src/kube/client/client.ts'

/** A client that only lists. The keys are paths, and any other list is empty. */
export const listingClient = (lists: Readonly<Record<string, readonly object[]>>): Client =>
  ({
    async *pages(path: string) {
      yield { items: lists[path] ?? [], first: true }
    },
  }) as unknown as Client
