/** What `npm run test:distributions` prepares in addition to the layout of test/e2e/nodes. */
import { join } from 'node:path'
import type { Distribution } from '../../../src/api/releases/version.ts'
import type { Layout } from '../nodes/layout.ts'
import { officialNodeImage, type RealRelease } from './releases.ts'

export const CONTROLLER_IMAGE = 'drover.test/drover:1'

/** Stands in for the official Node.js image. It has nothing of Drover. */
export const NODE_IMAGE = 'mirror.test/library/node:slim'

const BASE_IMAGE = officialNodeImage() === undefined ? ['--base-image', NODE_IMAGE] : []

/** Arguments of `drover`. */
export const PLAIN_INSTALL = ['install', '--yes', ...BASE_IMAGE]

/** Has the programs `/application`, `/client` and `/leader`. */
export const TRAFFIC_IMAGE = 'drover.test/traffic:1'

/** Also has this machine's PostgreSQL, and runs its argument in a shell. */
export const POSTGRES_IMAGE = 'drover.test/postgres:1'

/** Drover's own upgrade image, without a tag. */
export const payloadImage = (distribution: Distribution): string =>
  `drover.test/drover-${distribution}-upgrade`

/** Where npm has installed the command. */
export const npmPrefix = (paths: Layout): string => join(paths.folder, 'npm')

/** The manifests that install the controller. */
export const manifestFile = (paths: Layout): string => join(paths.folder, 'drover.yaml')

/** What a release puts into /usr/local. */
export const unpacked = (paths: Layout, { version }: RealRelease): string =>
  join(paths.folder, 'releases', version)
