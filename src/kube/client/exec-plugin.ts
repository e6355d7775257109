/**
 * Runs the `exec` plugin of a kubeconfig, by the protocol of client-go
 * (`plugin/pkg/client/auth/exec`).
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { parse } from 'yaml'
import * as z from 'zod'
import type { Clock } from '../../base/clock.ts'
import { codeOf } from '../../base/errors.ts'
import type { Credential } from './credential-plugin.ts'
import type { KubeconfigCluster, KubeconfigExec } from './kubeconfig-file.ts'
import type { Env } from './proxy.ts'

/** The standard streams of this process, through which a plugin talks to the user. */
export interface PluginTerminal {
  readonly stdin: { readonly isTTY?: boolean }
  readonly stderr: { write(text: string): unknown }
}

export interface PluginHost {
  readonly clock: Clock
  readonly env: Env
  /** Default: plugins get no input, and their messages appear only in errors. */
  readonly terminal?: PluginTerminal | undefined
  /** Replaces the default timeout. A failure of the first run is then not retried. */
  readonly pluginMs?: number
}

const TIMEOUT_MS = 60_000
/** The user may have to log in with a browser and a second factor. */
const INTERACTIVE_TIMEOUT_MS = 600_000
const MAX_OUTPUT = 1024 * 1024
const MAX_ERROR_TEXT = 2_000
const CLUSTER_EXTENSION = 'client.authentication.k8s.io/exec'

const text = z.string().nullish()
const execCredential = z.object({
  status: z.object({
    token: text,
    clientCertificateData: text,
    clientKeyData: text,
    expirationTimestamp: text,
  }),
})

export const mayPrompt = (exec: KubeconfigExec, { terminal }: PluginHost): boolean =>
  exec.interactiveMode !== 'Never' && terminal?.stdin.isTTY === true

/** `ca` is the cluster's certificate authority in PEM. */
export async function runExecPlugin(
  exec: KubeconfigExec,
  cluster: KubeconfigCluster,
  ca: string | undefined,
  host: PluginHost,
): Promise<Credential> {
  const interactive = mayPrompt(exec, host)
  if (exec.interactiveMode === 'Always' && !interactive)
    throw new Error(
      'the plugin needs a terminal (interactiveMode is Always), but standard input is not a ' +
        'terminal',
    )
  const request = {
    kind: 'ExecCredential',
    apiVersion: exec.apiVersion ?? 'client.authentication.k8s.io/v1beta1',
    spec: {
      ...(exec.provideClusterInfo ? { cluster: clusterInfo(cluster, ca) } : {}),
      interactive,
    },
  }
  const ownEnv = Object.fromEntries((exec.env ?? []).map(({ name, value = '' }) => [name, value]))
  const child = spawn(exec.command, exec.args ?? [], {
    env: { ...host.env, ...ownEnv, KUBERNETES_EXEC_INFO: JSON.stringify(request) },
    stdio: interactive ? ['inherit', 'pipe', 'inherit'] : ['ignore', 'pipe', 'pipe'],
  })
  try {
    return credentialIn(
      await outputOf(
        child,
        interactive ? INTERACTIVE_TIMEOUT_MS : (host.pluginMs ?? TIMEOUT_MS),
        host,
      ),
    )
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
    const hint = exec.installHint === undefined ? '' : `. ${exec.installHint.trim()}`
    throw new Error(`executable ${exec.command} was not found${hint}`, { cause: error })
  }
}

function clusterInfo(cluster: KubeconfigCluster, ca: string | undefined): object {
  return {
    server: cluster.server,
    'tls-server-name': cluster['tls-server-name'],
    'insecure-skip-tls-verify': cluster['insecure-skip-tls-verify'] || undefined,
    'certificate-authority-data': ca === undefined ? undefined : Buffer.from(ca).toString('base64'),
    'proxy-url': cluster['proxy-url'],
    'disable-compression': cluster['disable-compression'] || undefined,
    config: cluster.extensions?.find(({ name }) => name === CLUSTER_EXTENSION)?.extension ?? null,
  }
}

function outputOf(
  child: ChildProcess,
  timeoutMs: number,
  { clock, terminal }: PluginHost,
): Promise<string> {
  const timer = new AbortController()
  return new Promise<string>((resolve, reject) => {
    let output = ''
    let errorText = ''
    const stop = (problem: string): void => {
      child.kill('SIGKILL')
      // A child of the plugin may still have the pipes open.
      child.stdout?.destroy()
      child.stderr?.destroy()
      reject(new Error(problem))
    }
    child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk
      if (output.length > MAX_OUTPUT) stop("the plugin's output is larger than 1 MiB")
    })
    child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
      // A plugin that reads no input may still print a link to log in.
      terminal?.stderr.write(chunk)
      errorText = (errorText + chunk).slice(-MAX_ERROR_TEXT)
    })
    child.on('error', reject)
    child.on('close', (code, signal) => {
      if (code === 0) resolve(output)
      else
        reject(
          new Error(
            errorText.trim() ||
              (signal === null
                ? `the plugin exited with code ${code}`
                : `the plugin was terminated by ${signal}`),
          ),
        )
    })
    clock.sleep(timeoutMs, timer.signal).then(
      () => stop(`the plugin did not finish within ${timeoutMs / 1000} s`),
      () => {},
    )
  }).finally(() => timer.abort())
}

function credentialIn(output: string): Credential {
  const {
    token,
    clientCertificateData: cert,
    clientKeyData: key,
    expirationTimestamp,
  } = statusIn(output)
  if (!cert !== !key)
    throw new Error('the plugin returned only one of clientCertificateData and clientKeyData')
  if (!token && !cert)
    throw new Error('the plugin returned neither a token nor a client certificate')
  const expiresAt = expirationTimestamp ? Date.parse(expirationTimestamp) : Number.POSITIVE_INFINITY
  if (Number.isNaN(expiresAt)) throw new Error('the plugin returned an invalid expirationTimestamp')
  return {
    token: token?.trim() || undefined,
    certificate: cert && key ? { cert, key } : undefined,
    expiresAt,
  }
}

function statusIn(output: string): z.output<typeof execCredential>['status'] {
  try {
    // client-go accepts YAML as well as JSON.
    return execCredential.parse(parse(output, { logLevel: 'error' })).status
  } catch {
    // The parser's message is left out, because it quotes the output, which may contain a token.
    throw new Error("the plugin's output is not an ExecCredential object with a status field")
  }
}
