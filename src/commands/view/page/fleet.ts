/**
 * The script of the fleet's page, which has the styles and elements of page.html. Names and
 * messages are untrusted, so they only ever become text nodes.
 */
import {
  clusterPagePath,
  type ClusterRow,
  type FleetState,
  type FleetView,
  STATES,
  statesText,
  versionsText,
} from '../../../inspect/fleet/states.ts'

/** More clusters in one state are listed by name only, unless they need attention. */
const MAX_ROWS = 24
const LOST_MS = 30_000

const FILLS: Readonly<Record<string, string>> = {
  failed: '--failed-fill',
  down: '--failed-fill',
  person: '--person-fill',
  late: '--person-fill',
  going: '--work',
  done: '--done',
}

const toneOf = (state: FleetState): string => STATES[state].tone
const needsAttention = (state: FleetState): boolean =>
  FILLS[toneOf(state)]?.endsWith('-fill') === true

function h(tag: string, className: string, ...children: (Node | string)[]): HTMLElement {
  const element = document.createElement(tag)
  if (className !== '') element.className = className
  element.append(...children)
  return element
}

function icon(tone: string): Node {
  const icons = document.querySelector<HTMLTemplateElement>('#icons')?.content
  const svg = icons?.querySelector(`.${tone}`)?.cloneNode(true) as SVGElement
  svg.removeAttribute('class')
  svg.ariaHidden = 'true'
  return svg
}

/** Replaces only the children that differ, so that the others keep their focus and selection. */
function show(parent: Element | null, children: readonly HTMLElement[]): void {
  if (parent === null) return
  for (const [index, next] of children.entries()) {
    const old = parent.children[index]
    if (old === undefined) parent.append(next)
    else if (!old.isEqualNode(next)) old.replaceWith(next)
  }
  while (parent.children.length > children.length) parent.lastElementChild?.remove()
}

const TIME = new Intl.DateTimeFormat('en-GB', {
  day: 'numeric',
  month: 'short',
  hour: '2-digit',
  minute: '2-digit',
})

const local = (text: string): string =>
  text.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z/g, (at) =>
    Number.isNaN(Date.parse(at)) ? at : TIME.format(Date.parse(at)),
  )

function bar(parts: readonly (readonly [count: number, fill?: string | undefined])[]): HTMLElement {
  const drawn = parts.flatMap(([count, fill = '--line']) => {
    const part = h('i', '')
    Object.assign(part.style, { flex: String(count), background: `var(${fill})` })
    return count > 0 ? part : []
  })
  return Object.assign(h('div', 'bar', ...drawn), { ariaHidden: 'true' })
}

const link = ({ cluster, text }: ClusterRow): HTMLElement =>
  Object.assign(h('a', 'name', cluster), {
    href: clusterPagePath(cluster),
    id: clusterPagePath(cluster),
    title: `${cluster}\n${local(text)}`.trim(),
  })

function row(cluster: ClusterRow): HTMLElement {
  const { version = 'unknown', target = version, nodes, text, since, state } = cluster
  const { selected = 0, done = 0, inFlight = 0, failed = 0 } = nodes ?? {}
  const rest = selected - done - inFlight - failed
  const versions = target === version ? version : `${version} → ${target}`
  return h(
    'div',
    'member',
    link(cluster),
    h('span', '', cluster.kind === 'Rollback' ? `Rollback to ${target}` : versions),
    bar([[done, '--past-work'], [inFlight, '--work'], [failed, '--failed-fill'], [rest]]),
    h('small', '', selected > 0 ? `${done} of ${selected} nodes` : ''),
    h('span', '', local(state === 'Unreachable' ? `Since ${since}: ${text}` : text)),
  )
}

function section(state: FleetState, rows: readonly ClusterRow[]): HTMLElement[] {
  const { words, tone } = STATES[state]
  const title = h('h2', `who ${tone}`, icon(tone), ` ${words} `, h('small', '', `${rows.length}`))
  const isBrief = rows.length > MAX_ROWS && !needsAttention(state)
  return [title, ...(isBrief ? [h('div', 'members', ...rows.map(link))] : rows.map(row))]
}

function headline({ clusters, versions }: FleetView): string {
  const all = `${clusters.length} ${clusters.length === 1 ? 'cluster' : 'clusters'}`
  const urgent = clusters.filter(({ state }) => needsAttention(state))
  const done = clusters.filter(({ state }) => state === 'Done').length
  const [version, another] = Object.keys(versions)
  if (urgent.length > 0)
    return `${urgent.length} of ${all} need${urgent.length > 1 ? '' : 's'} attention`
  return done === clusters.length && another === undefined
    ? `${all} on ${version}`
    : `${done} of ${all} done`
}

function draw(view: FleetView, lostSince: number | undefined): void {
  const states = Object.entries(view.states) as [FleetState, number][]
  const tone = lostSince === undefined ? toneOf(states[0]?.[0] ?? 'NoPlans') : 'late'
  const title =
    lostSince === undefined
      ? headline(view)
      : `No updates since ${TIME.format(lostSince)}: drover view is not responding`
  const focused = document.activeElement?.id ?? ''
  const find = (query: string) => document.querySelector(query)
  document.title = `${title} · Drover`
  document.body.className = lostSince === undefined ? 'fleet' : 'fleet lost'
  show(find('header'), [
    h('b', '', 'Fleet'),
    h('span', '', versionsText(view)),
    h('time', '', local(view.now)),
  ])
  find('#now')?.setAttribute('class', tone)
  show(find('#now'), [
    bar(states.toReversed().map(([state, count]) => [count, FILLS[toneOf(state)]] as const)),
    h('div', 'hero', h('div', '', h('h1', '', title), h('p', '', statesText(view)))),
  ])
  show(find('[role=status]'), [h('span', '', title)])
  find('#nodes')?.setAttribute('aria-label', 'Clusters')
  const inState = (wanted: FleetState) => view.clusters.filter(({ state }) => state === wanted)
  show(
    find('#nodes'),
    states.flatMap(([state]) => section(state, inState(state))),
  )
  if (focused !== '') document.getElementById(focused)?.focus({ preventScroll: true })
}

async function follow(): Promise<void> {
  let last: { readonly view: FleetView; readonly at: number } | undefined
  for (;;) {
    try {
      const response = await fetch('fleet.json', { signal: AbortSignal.timeout(10_000) })
      if (response.ok) last = { view: (await response.json()) as FleetView, at: Date.now() }
    } catch {
      // The page says so after LOST_MS.
    }
    if (last !== undefined) draw(last.view, Date.now() - last.at > LOST_MS ? last.at : undefined)
    await new Promise((resolve) => setTimeout(resolve, 2000))
  }
}

// A page that has stopped updating must never look healthy.
follow().catch((error: unknown) =>
  document.body.replaceChildren(h('h1', '', `Cannot display the status: ${String(error)}`)),
)
