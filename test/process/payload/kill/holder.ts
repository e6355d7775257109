/** Takes the lock of the machine at ROOT and keeps it until it is killed: `holder.js ROOT NAME`. */
import { spawn } from 'node:child_process'
import { systemClock } from '../../../../src/base/clock.ts'
import { lockMachine } from '../../../../src/payload/journal/journal.ts'
import { linuxHost } from '../../../../src/payload/machine/linux-host.ts'

const [root = '', name = ''] = process.argv.slice(2)
const say = (text: string): void => void process.stdout.write(`${text}\n`)
const host = linuxHost({ clock: systemClock, root, terminationMessage: '' })
await lockMachine(host, name, 60_000, { say, signal: new AbortController().signal })
// A program that outlives the payload must not keep the lock.
const left = spawn('sleep', ['60'], { stdio: 'ignore' })
say(`locked ${left.pid}`)
