/** Release channels that speak the real protocol: a redirect whose URL ends with the version. */
import { TransportError } from '../../src/base/errors.ts'
import type { Outside, Process } from '../../src/base/process.ts'
import type { Answer, HistoryWrite } from './checkers/fact.ts'
import type { Mirror } from './checkers/mirror.ts'
import { upgradeBegunBy } from './checkers/release-seen.ts'
import { kubeletOf, type SeenPlan } from './checkers/seen.ts'
import { sameVersion } from './checkers/versions.ts'
import { type Action, type ChannelAnswer, type Happening, NAMESPACE } from './scenario.ts'
import { person, type Stage } from './stage.ts'

export type ChannelAction = Extract<
  Action,
  { do: 'moveChannel' | 'disturbChannel' | 'awaitRollout' | 'startRelease' }
>

export const redirectTo = (version: string): ChannelAnswer => ({
  redirect: `https://github.example.org/releases/tag/${encodeURIComponent(version)}`,
})

export function channelServer(stage: () => Stage): Outside['get'] {
  return async (url) => {
    const answer = answerOf(stage(), url)
    if (answer === 'down') throw new TransportError('ConnectionFailed', 'connection refused')
    if ('redirect' in answer)
      return {
        status: 302,
        statusLine: 'HTTP/1.1 302 Found',
        headers: { location: answer.redirect },
        body: '',
      }
    return {
      status: answer.status,
      statusLine: `HTTP/1.1 ${answer.status} Answer`,
      headers: {},
      body: answer.body,
    }
  }
}

function answerOf({ channels, disturbances, sandbox }: Stage, url: string): ChannelAnswer {
  const disturbance = disturbances.get(url)
  if (disturbance !== undefined) {
    disturbance.until ??= sandbox.clock.mono() + disturbance.ms
    if (sandbox.clock.mono() < disturbance.until) return disturbance.answer
  }
  return channels.get(url) ?? { status: 404, body: '' }
}

/** Reports each response of a channel when it reaches the process. */
export function listening(process: Process, report: (answer: Answer) => void): Process {
  const get: Outside['get'] = async (url, ...rest) => {
    let version: string | undefined
    try {
      const response = await process.outside.get(url, ...rest)
      version = response.headers['location']?.replace(/.*\//, '').replace('%2B', '-')
      return response
    } finally {
      report({ kind: 'answer', mono: process.clock.mono(), url, version })
    }
  }
  return { ...process, outside: { ...process.outside, get } }
}

export function channelAct(stage: Stage, action: ChannelAction): void {
  switch (action.do) {
    case 'moveChannel':
      return void stage.channels.set(action.url, action.answer)
    case 'disturbChannel':
      return void stage.disturbances.set(action.url, { answer: action.answer, ms: action.ms })
    case 'awaitRollout':
      return void stage.awaited.add(action)
    case 'startRelease': {
      const value = `${action.version}${action.inWindow ? '/window' : ''}`
      const plans = stage.sandbox.server.peekAll('plans.upgrade.cattle.io', NAMESPACE)
      for (const { metadata, spec } of plans as unknown as readonly SeenPlan[])
        if (spec.channel !== undefined)
          person(stage, {
            method: 'PATCH',
            path: `/apis/upgrade.cattle.io/v1/namespaces/${NAMESPACE}/plans/${metadata.name}`,
            body: { metadata: { annotations: { 'drover.io/start': value } } },
            contentType: 'application/merge-patch+json',
          })
    }
  }
}

/** What has waited for this write of a controller. */
export function triggered({ awaited }: Stage, write: HistoryWrite, mirror: Mirror): Happening[] {
  return [...awaited].flatMap((one) => {
    const isIt = (version = '') => sameVersion(version, one.version)
    const running = [...mirror.nodes.values()].map(kubeletOf)
    const hasCome = {
      begin: isIt(upgradeBegunBy(write, mirror)?.version),
      first: running.some(isIt),
      done: running.every(isIt),
    }
    if (!hasCome[one.until]) return []
    awaited.delete(one)
    return one.happenings
  })
}
