/**
 * The implementation of `Host` for a real machine. Only the linux-* files touch files, processes or
 * sockets.
 */
import * as fs from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import { connect } from 'node:net'
import type { Clock } from '../../base/clock.ts'
import { codeOf } from '../../base/errors.ts'
import { ownCommand } from '../../base/executable.ts'
import type { Host } from './host.ts'
import { machineRunner, runProgram } from './linux-exec.ts'
import { withFileFacts } from './linux-facts.ts'
import { fileReader, machineFiles } from './linux-files.ts'
import { callGrpc } from './linux-grpc.ts'
import { getHttps } from './linux-https.ts'
import { acquireLock } from './linux-lock.ts'
import { startDetached, startUnit } from './linux-detach.ts'

export interface LinuxHostOptions {
  readonly clock: Clock
  /** Where the machine's `/` is mounted, such as `/host`. */
  readonly root: string
  readonly terminationMessage: string
}

const RESPONSE_MS = 3000
/**
 * Where K3s unpacks itself to run kubectl, in the container. In its default folder, which a Plan
 * may have mounted from the machine, it would also move the links of the running release.
 */
const K3S_DATA_DIR = '/var/lib/drover/unpacked-k3s'

export function linuxHost({ clock, root, terminationMessage }: LinuxHostOptions): Host {
  const prefix = root === '/' ? '' : root
  const machine = machineFiles(clock, prefix)
  const runOnMachine = machineRunner(clock, prefix)
  const host: Host = {
    clock,
    machine,
    image: fileReader((path) => path),
    lock: (path, owner) => acquireLock(machine, path, owner),
    kill(pid, signal) {
      try {
        return process.kill(pid, signal)
      } catch (error) {
        if (codeOf(error) === 'ESRCH') return false
        throw error
      }
    },
    runOnMachine,
    async startOutside(args, { systemd, log }) {
      const command = [...ownCommand(), 'payload', ...args, `--host=${root}`]
      return (
        (systemd ? await startUnit(runOnMachine, command) : undefined) ??
        (await startDetached((path) => machine.path(path), command, log))
      )
    },
    runBinary: (where, path, name, args, timeoutMs) =>
      runProgram(clock, where === 'image' ? path : machine.path(path), args, name, timeoutMs, {
        K3S_DATA_DIR,
      }),
    httpStatus: (url) =>
      new Promise((resolve) => {
        const { get } = url.startsWith('https:') ? https : http
        const options = { timeout: RESPONSE_MS, agent: false, rejectUnauthorized: false }
        const request = get(url, options, (response) => {
          response.resume()
          resolve(response.statusCode)
        })
        request.on('timeout', () => request.destroy())
        request.on('error', () => resolve(undefined))
      }),
    getHttps: (request) => getHttps(clock, request),
    callGrpc: (call) => callGrpc(clock, call),
    async accepts(port) {
      for (const address of ['127.0.0.1', '::1']) if (await connects(address, port)) return true
      return false
    },
    leaveMessage(text) {
      try {
        fs.writeFileSync(terminationMessage, text)
      } catch (error) {
        // Outside a container this file does not exist, and a full disk must not change the exit
        // code. The line is on standard output too.
        if (!['ENOENT', 'EACCES', 'EROFS', 'ENOSPC', 'EDQUOT'].includes(codeOf(error))) throw error
      }
    },
  }
  return withFileFacts(host, (path) => machine.path(path))
}

function connects(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: RESPONSE_MS })
    const end = (answer: boolean) => {
      socket.destroy()
      resolve(answer)
    }
    socket.on('connect', () => end(true))
    socket.on('timeout', () => end(false))
    socket.on('error', () => end(false))
  })
}
