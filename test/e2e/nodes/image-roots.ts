/** Root folders that stand in for base images, which many machines cannot download. */
import { execFileSync } from 'node:child_process'
import { chmodSync, copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { packaged, placeLibraries, whereIs } from './programs.ts'

/** Creates a root folder that contains a shell. */
export function busybox(packages: string, folder: string): void {
  const program = packaged(packages, 'busybox')
  mkdirSync(join(folder, 'bin'), { recursive: true })
  for (const name of ['etc', 'opt', 'root', 'tmp'])
    mkdirSync(join(folder, name), { recursive: true })
  copyFileSync(program, join(folder, 'bin/busybox'))
  chmodSync(join(folder, 'bin/busybox'), 0o755)
  for (const name of execFileSync(program, ['--list'], { encoding: 'utf8' }).trim().split('\n')) {
    if (name !== 'busybox') symlinkSync('busybox', join(folder, 'bin', name))
  }
  writeFileSync(
    join(folder, 'etc/passwd'),
    'root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n',
  )
  writeFileSync(join(folder, 'etc/group'), 'root:x:0:\n')
}

/**
 * What upgrade-image/Dockerfile takes from its base image: Node.js, and the programs that can do what
 * Node.js cannot. Copied from this machine, so that no registry is needed.
 */
export function payloadRuntime(folder: string, packages: string): void {
  const programs = [process.execPath, ...['cp', 'flock', 'nsenter'].map(whereIs)]
  mkdirSync(join(folder, 'usr/bin'), { recursive: true })
  for (const program of programs) copyFileSync(program, join(folder, 'usr/bin', basename(program)))
  placeLibraries(programs, folder, packages)
}
