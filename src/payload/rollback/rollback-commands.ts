/** The lines of shell that put the old release back on one machine, and need no script. */
import type { Distribution } from '../../api/releases/version.ts'
import { shellQuote } from '../../base/shell.ts'
import type { Journal } from '../journal/journal.ts'
import { previousOf } from '../swap/replace.ts'

export const SUPERVISOR_PORTS = { k3s: 6443, rke2: 9345 }

export const inSequence = (...commands: readonly string[]): string => commands.join(' && ')

export const restartOldRelease = (journal: Journal): string =>
  inSequence(restoreBinary(journal), serviceCommand(journal, 'restart'))

/** For an agent of which nothing is known. Only K3s' installer has custom names and OpenRC. */
export function restartAgent(distribution: Distribution): string {
  if (distribution === 'rke2') return 'systemctl restart rke2-agent'
  return inSequence(
    'f=$(grep -lsw agent /etc/systemd/system/k3s*.service /etc/init.d/k3s* | head -n 1)',
    's=$(basename "${f:-k3s-agent}" .service)',
    'if [ -d /run/openrc ]; then rc-service "$s" restart; else systemctl restart "$s"; fi',
  )
}

/** On a machine that was not upgraded, the previous binary is that of an even older release. */
export function restoreBinary({ binary, dataDir, distribution, to }: Journal): string {
  const program = shellQuote(binary)
  const move = inSequence(
    // Another machine may have its binary elsewhere. The line must then stop, but `if` succeeds.
    `${program} --version >/dev/null`,
    // The program also prints its file's name, which may contain a version.
    `if ${program} --version | grep -qF ${shellQuote(` ${to.version} `)}; then mv ${shellQuote(previousOf(binary))} ${program}; fi`,
  )
  if (distribution !== 'k3s') return move
  return inSequence(
    move,
    `data=${shellQuote(`${dataDir}/data`)}`,
    restoreK3sLinks('"$data"', program),
  )
}

/**
 * As in k3s-links.ts. The shell finds the release's folder, because its name depends on the
 * architecture. Both parameters are words of the shell.
 */
export function restoreK3sLinks(folder: string, program: string): string {
  const plugins = `for l in ${folder}/cni/*; do case $(readlink "$l") in */data/*/bin/cni) ln -sfn "$d/bin/cni" "$l";; esac; done`
  return `for d in ${folder}/[0-9a-f][0-9a-f]*; do if grep -qF "\${d##*/}.tar" ${program}; then ln -sfn "$d" ${folder}/current; ${plugins}; fi; done`
}

type NamedService = Pick<Journal, 'distribution' | 'role' | 'unit' | 'openRcService'>

export function serviceName({ distribution, role, unit, openRcService }: NamedService): string {
  const usual = distribution === 'k3s' && role === 'server' ? 'k3s' : `${distribution}-${role}`
  return openRcService ?? unit?.replace(/\.service$/, '') ?? usual
}

export function serviceCommand(journal: Journal, verb: 'stop' | 'start' | 'restart'): string {
  const service = shellQuote(serviceName(journal))
  return journal.supervisor === 'openrc'
    ? `rc-service ${service} ${verb}`
    : `systemctl ${verb} ${service}`
}
