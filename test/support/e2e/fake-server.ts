import { createApp } from '#src/backend/app.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen, type ServerLimits } from '#src/platform/http/listen.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { FakeDeps } from '../backend/api-fixture.ts'

export interface FakeServer {
  readonly server: HttpServer
  readonly fakes: FakeDeps
}

/** Serves the app of a main server on a real port, with fake services behind its routers. */
export async function serveFake(
  limits: Partial<ServerLimits> = {},
  allowedHosts: readonly string[] = [],
): Promise<FakeServer> {
  const fakes = new FakeDeps()
  const app = createApp({ ...fakes.appDeps(systemRuntime()), allowedHosts })
  const server = await listen(app, { host: '127.0.0.1', port: 0, log: silentLogger, limits })
  return { server, fakes }
}
