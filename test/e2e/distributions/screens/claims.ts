/** What a line on a screen claims about the machines, and whether that is true. */

export interface NodeFacts {
  readonly name: string
  /** The kubelet's, without the revision. */
  readonly version: string
  readonly isReady: boolean
  readonly isCordoned: boolean
  /** The binary has been replaced since the command began. */
  readonly isReplaced: boolean
  /** The supervisor's journal says that it has finished on this machine since the command began. */
  readonly hasFinished: boolean
}

export interface Facts {
  readonly target: string
  readonly nodes: readonly NodeFacts[]
}

export interface Claim {
  /** The same while the line stays, although its times change. */
  readonly text: string
  readonly isTrue: boolean
}

const isDone = (node: NodeFacts, target: string): boolean =>
  node.version === target && node.isReady && !node.isCordoned

const ABOUT_A_NODE: readonly [RegExp, (node: NodeFacts, target: string) => boolean][] = [
  [/^·/, ({ isReplaced }) => !isReplaced],
  [/^✓/, isDone],
  [/Preflight/, ({ isReplaced }) => !isReplaced],
  [/Draining/, ({ isCordoned, isReplaced }) => isCordoned && !isReplaced],
  [/Upgrading|Rolling back/, ({ isCordoned, hasFinished }) => isCordoned && !hasFinished],
  [/Verifying/, ({ isReplaced }) => isReplaced],
  [/, Ready/, ({ isReady }) => isReady],
  [/NOT READY|DOWN/, ({ isReady }) => !isReady],
  [/, (still )?cordoned/, ({ isCordoned }) => isCordoned],
  [/not cordoned/, ({ isCordoned }) => !isCordoned],
]

function claimsAboutNode(line: string, node: NodeFacts, target: string): Claim[] {
  const [version] = /v\d+\.\d+\.\d+/.exec(line) ?? []
  const claims = ABOUT_A_NODE.filter(([words]) => words.test(line)).map(([words, holds]) => ({
    text: `${node.name} ${words.source}`,
    isTrue: holds(node, target),
  }))
  if (version === undefined) return claims
  return [...claims, { text: `${node.name} ${version}`, isTrue: version === node.version }]
}

/** The facts come from the API, so it answers. */
export function claimsOf(line: string, { nodes, target }: Facts): Claim[] {
  const node = nodes.find(({ name }) => line.slice(2).startsWith(`${name}  `))
  if (node !== undefined) return claimsAboutNode(line, node, target)
  const done = nodes.filter((other) => isDone(other, target)).length
  const [text, count] = /(\d+) of \d+ nodes done/.exec(line) ?? []
  if (text !== undefined) return [{ text, isTrue: Number(count) <= done }]
  if (/^✓ |All nodes are done/.test(line)) return [{ text: line, isTrue: done === nodes.length }]
  if (/Waiting for the API server|Cannot read the cluster/.test(line))
    return [{ text: 'the API does not answer', isTrue: false }]
  return []
}
