/**
 * Reads and sets SELinux labels with the machine's own coreutils. In the upgrade image, libselinux
 * finds no /etc/selinux/config and reports SELinux as disabled (libselinux, src/enabled.c).
 */
import type { Host } from './host.ts'

const PROGRAM_MS = 30_000
/** User, role and type. The level is optional. */
const LABEL = /^[^:\s]+:[^:\s]+:\S/

/** Resolves once `to` has been seen to have the label of `from`. Both are the machine's paths. */
export async function keepLabel(
  run: Host['runOnMachine'],
  from: string,
  to: string,
): Promise<void> {
  const wanted = await readLabel(run, from)
  if ((await readLabel(run, to)) === wanted) return
  const { stderr } = await run(['chcon', `--reference=${from}`, '--', to], PROGRAM_MS)
  const found = await readLabel(run, to)
  if (found !== wanted)
    throw new Error(
      `cannot give ${to} the SELinux label ${wanted}: ${stderr.trim() || `it still has ${found}`}`,
    )
}

async function readLabel(run: Host['runOnMachine'], path: string): Promise<string> {
  const { stdout, stderr } = await run(['stat', '--format=%C', '--', path], PROGRAM_MS)
  const label = stdout.trim()
  if (LABEL.test(label)) return label
  throw new Error(
    `cannot read the SELinux label of ${path}: ${stderr.trim() || `stat printed "${label}"`}`,
  )
}
