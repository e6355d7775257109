// @ts-check
// Keeps npm from installing the dependencies beside the bundle, which already contains them.
//
// npm packs package.json as it is, so the field has another name while npm packs. For a Git URL, npm
// reads package.json before any script has run (pacote, lib/git.js). There, `bundleDependencies`
// tells it not to download them.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const LISTED = '"dependencies":'
const PACKED = '"inlinedDependencies":'

/**
 * Whether npm packs this folder next, and then either runs `postpack` or deletes the folder.
 *
 * @param {string} root
 * @param {NodeJS.ProcessEnv} env of the `prepare` script
 * @returns {boolean}
 */
export function isAboutToPack(root, env) {
  const isTemporaryClone = /[\\/]_cacache[\\/]tmp[\\/]git-clone/.test(root)
  return env['npm_command'] === 'pack' || isTemporaryClone
}

/** @type {(root: string) => void} */
export const hideDependencies = (root) => renameField(root, LISTED, PACKED)

/** @type {(root: string) => void} */
export const restoreDependencies = (root) => renameField(root, PACKED, LISTED)

/**
 * @param {string} root
 * @param {string} from
 * @param {string} to
 * @returns {void}
 */
function renameField(root, from, to) {
  const file = join(root, 'package.json')
  const text = readFileSync(file, 'utf8')
  if (text.includes(from)) writeFileSync(file, text.replace(from, to))
}
