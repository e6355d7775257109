import type { Json } from '../../base/json.ts'
import type { Request } from '../../base/process.ts'
import type { Core } from './core.ts'
import { discover, serverVersion } from './discovery.ts'
import { at, isJsonObject, objectOf, stringOf } from './json.ts'
import { openapi } from './openapi.ts'
import { builtIn } from './resources.ts'
import { invalidValueCause } from './rules/causes.ts'
import { StatusError, invalid, methodNotAllowed, noSuchPath, pageNotFound } from './status.ts'
import type { ServerAnswer, Who } from './types.ts'

/** Answers paths that are not resources: discovery, OpenAPI, version, health and access reviews. */
export function handleNonResource(core: Core, who: Who, request: Request): ServerAnswer {
  const { path, method } = request
  if (path === '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews') {
    if (method !== 'POST') throw methodNotAllowed()
    return review(core, who, request.body)
  }
  if (method !== 'GET') throw missing(path)
  const page = core.pages.get(path)
  if (page !== undefined) return { status: 200, body: page() }
  if (path === '/version' || path === '/version/') return { status: 200, body: serverVersion }
  // kubectl reads OpenAPI v2 as protobuf, only to validate the types that it contains. In an empty
  // document there are none.
  if (path === '/openapi/v2') return { status: 200, body: '' }
  if (path === '/healthz' || path === '/livez' || path === '/readyz')
    return { status: 200, body: 'ok' }
  const found = discover(core.registry, path, request.accept) ?? openapi(core.registry, path)
  if (found === undefined) throw missing(path)
  return { status: 200, body: found }
}

/** The 404 of an unknown path: a Status in built-in API groups, else a line of text. */
function missing(path: string): StatusError {
  const [, root, group, ...rest] = path.split('/')
  const own =
    root === 'api' ||
    (root === 'apis' && rest.length > 0 && builtIn.some((resource) => resource.group === group))
  return own ? noSuchPath() : pageNotFound()
}

function review(core: Core, who: Who, body: Json | undefined): ServerAnswer {
  const spec = objectOf(at(body, 'spec'))
  const asked = spec['resourceAttributes']
  const field = 'spec.resourceAttributes'
  if (isJsonObject(asked) === isJsonObject(spec['nonResourceAttributes']))
    throw invalid({ group: 'authorization.k8s.io', plural: '', kind: '' }, '', [
      invalidValueCause(
        field,
        asked ?? null,
        'exactly one of nonResourceAttributes or resourceAttributes must be specified',
      ),
    ])
  const text = (key: string): string => stringOf(objectOf(asked)[key]) ?? ''
  const allowed =
    !isJsonObject(asked) ||
    core.allow(who.user, {
      verb: text('verb'),
      group: text('group'),
      resource: text('resource'),
      subresource: text('subresource'),
      namespace: text('namespace'),
      name: text('name'),
    })
  return {
    status: 201,
    body: {
      kind: 'SelfSubjectAccessReview',
      apiVersion: 'authorization.k8s.io/v1',
      metadata: { creationTimestamp: null },
      spec,
      status: { allowed },
    },
  }
}
