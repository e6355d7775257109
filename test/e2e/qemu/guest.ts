/** A virtual machine without a network, which runs shell commands. */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { until } from '../distributions/until.ts'

export interface Guest {
  /** Resolves with the output of a script that root runs. Rejects if it fails. */
  run(script: string): Promise<string>
  /** Cuts the power: what the guest has not written to its disk is lost. */
  stop(): Promise<void>
}

const KERNEL_ARGUMENTS = 'root=/dev/nvme0n1 rw console=ttyS0'
const SECURITY = { SELinux: 'security=selinux enforcing=1', AppArmor: 'security=apparmor' }
const REPLY_SECONDS = 600

/** @param folder has the results of `buildDisk` */
export async function bootGuest(
  folder: string,
  security: keyof typeof SECURITY = 'SELinux',
): Promise<Guest> {
  const log = join(folder, 'console.log')
  const options = [
    ['-accel', 'tcg', '-smp', '1', '-m', '1536'],
    ['-nodefaults', '-no-reboot', '-display', 'none', '-nic', 'none'],
    // The kernel has the driver for NVMe built in, so it needs no initial RAM disk.
    [
      '-kernel',
      join(folder, 'root/vmlinuz'),
      '-append',
      `${KERNEL_ARGUMENTS} ${SECURITY[security]}`,
    ],
    ['-drive', `file=${join(folder, 'disk')},format=raw,if=none,id=disk,cache=unsafe`],
    ['-device', 'nvme,drive=disk,serial=disk'],
    ['-serial', `file:${log}`, '-serial', 'stdio'],
  ].flat()
  const qemu = spawn('setpriv', ['--pdeathsig', 'KILL', 'qemu-system-x86_64', ...options], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const replies: string[] = []
  createInterface({ input: qemu.stdout }).on('line', (line) => replies.push(line))
  const ended = new Promise((resolve) => qemu.once('close', resolve))
  const stop = async (): Promise<void> => {
    qemu.kill('SIGKILL')
    await ended
  }
  const reply = async (what: string): Promise<string> => {
    await until(what, () => replies.length > 0 || qemu.exitCode !== null, REPLY_SECONDS)
    const [code, encoded = ''] = replies.shift()?.split(' ') ?? []
    const output = Buffer.from(encoded, 'base64').toString().trim()
    if (code === '0') return output
    throw new Error(`Expected that ${what}, but got exit code ${code}:\n${output}`)
  }
  try {
    await reply('the guest has booted')
  } catch (error) {
    await stop()
    throw new Error(`The guest did not boot:\n${readFileSync(log, 'utf8').slice(-4000)}`, {
      cause: error,
    })
  }
  return {
    run(script) {
      qemu.stdin.write(`${Buffer.from(script).toString('base64')}\n`)
      return reply(`the guest has run "${script.trim().slice(0, 50).split('\n')[0]}"`)
    },
    stop,
  }
}
