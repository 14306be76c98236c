import { silentLogger } from '../../../src/base/logger-port.ts'
import { createApplication } from '../../../src/platform/http/application.ts'
import { createExpressListener } from '../../../src/backend/app.ts'
import { type HttpServer, type ServerBounds, listen } from '../../../src/platform/http/listen.ts'
import { serverRoutes } from '../../../src/backend/api/server-routes.ts'
import { systemRuntime } from '../../../src/platform/system-runtime.ts'
import { FakeDeps } from '../../backend/api/fixture.ts'

export interface FakeServer {
  readonly server: HttpServer
  readonly parts: FakeDeps
}

/** The HTTP surface of a main server on a real port; what lies behind the routes answers as told. */
export async function serveFake(
  bounds: Partial<ServerBounds> = {},
  allowedHosts: readonly string[] = [],
): Promise<FakeServer> {
  const parts = new FakeDeps()
  const runtime = systemRuntime()
  const routes = serverRoutes(parts.serverDeps(runtime))
  const application = createApplication({
    routes,
    runtime,
    log: silentLogger,
    requestTimeoutMs: 5_000,
    answersOptions: true,
  })
  const server = await listen(createExpressListener(application, allowedHosts), {
    host: '127.0.0.1',
    port: 0,
    log: silentLogger,
    bounds,
  })
  return { server, parts }
}
