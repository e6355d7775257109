/** Opens a tunnel through a SOCKS proxy. Few users have one, so this module is loaded on demand. */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { SocksClient } from 'socks'
import { messageOf } from '../../base/errors.ts'
import { bareHostname, portOfURL } from './proxy.ts'

/** The proxy resolves names, as it does for Go. */
export async function socksConnect(
  socket: Socket,
  proxy: URL,
  url: URL,
  timeoutMs: number,
): Promise<void> {
  await once(socket, 'connect')
  const login = {
    userId: decodeURIComponent(proxy.username),
    password: decodeURIComponent(proxy.password),
  }
  await SocksClient.createConnection({
    command: 'connect',
    existing_socket: socket,
    proxy: { type: 5, host: bareHostname(proxy.hostname), port: portOfURL(proxy), ...login },
    destination: { host: bareHostname(url.hostname), port: portOfURL(url) },
    timeout: timeoutMs,
  }).catch((error: unknown) => {
    // The library's error is not kept as the cause, because it carries the password.
    throw new Error(
      `proxy ${proxy.host} cannot connect to ${url.hostname}:${portOfURL(url)}: ${messageOf(error)}`,
    )
  })
}
