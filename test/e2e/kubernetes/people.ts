/** People who are not cluster administrators, with the roles that the manual documents. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { type Manifest, parseManifests } from '../../support/manifests/objects.ts'
import { type Cluster, NAMESPACE } from './cluster.ts'
import { root } from '../../support/root.ts'

/** The ClusterRole and the Role of this name, from a page of the manual. */
export function documentedRoles(name: string, page = 'docs/security.md'): readonly Manifest[] {
  const blocks = [...readFileSync(`${root}${page}`, 'utf8').matchAll(/```yaml\n([^]*?)```/g)].map(
    (match) => match[1] ?? '',
  )
  const roles = blocks
    .filter((text) => text.startsWith('apiVersion: rbac'))
    .flatMap((text) => parseManifests(text, page))
    .filter(({ metadata }) => metadata.name === name)
  if (roles.map(({ kind }) => kind).join() !== 'ClusterRole,Role')
    throw new Error(`${page} has no pair of roles called ${name}`)
  return roles
}

/** The roles, and a binding of each to the user. */
export const granting = (roles: readonly Manifest[], user: string): readonly object[] =>
  roles.flatMap((role) => [
    role,
    {
      apiVersion: role.apiVersion,
      kind: `${role.kind}Binding`,
      metadata: role.metadata,
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: role.kind, name: role.metadata.name },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: user }],
    },
  ])

/** Runs the `drover` command as the user. */
export async function droverAs(
  { plane }: Cluster,
  user: string,
  ...args: readonly string[]
): Promise<{ readonly code: number; readonly text: string }> {
  const config = await plane.kubeconfig(user, NAMESPACE)
  const { PATH, HOME } = process.env
  return new Promise((resolve) => {
    const options = { cwd: root, timeout: 120_000, env: { PATH, HOME } }
    const child = execFile(
      process.execPath,
      ['dist/main.js', ...args, '--kubeconfig', config],
      options,
      (_error, stdout, stderr) =>
        resolve({ code: child.exitCode ?? -1, text: `${stdout}${stderr}` }),
    )
  })
}
