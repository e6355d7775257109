/** A view lists finished nodes first. On a screen that is watched, each row keeps its place. */
import { ascending } from '../../base/order.ts'
import type { NodeRow, View } from './view.ts'

const keyOf = ({ plan, name }: NodeRow): string => `${plan}/${name}`

/** Pass each view through the result. A new target version resets the order. */
export function createRowOrder(): (view: View) => View {
  let last: View | undefined
  return (view) => {
    const known = last?.to === view.to ? (last?.nodes ?? []) : []
    const places = new Map(known.map((row, place) => [keyOf(row), place]))
    const nodes = view.nodes?.toSorted(ascending((row) => places.get(keyOf(row)) ?? places.size))
    last = nodes === undefined ? view : { ...view, nodes }
    return last
  }
}
