import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

/** Starts a game's login service, and resolves to the `token_url` for a driver. */
export async function startLogin(cleanup: AsyncDisposableStack, nextToken: () => string): Promise<string> {
  const login = createServer((_request, response) => response.end(nextToken()))
  await once(login.listen(0, '127.0.0.1'), 'listening')
  cleanup.defer(() => login.close().closeAllConnections())
  return `http://127.0.0.1:${(login.address() as AddressInfo).port}`
}
