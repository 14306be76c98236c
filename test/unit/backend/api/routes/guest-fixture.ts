import { Access } from '#src/backend/auth/access.ts'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { loadConfig } from '#src/backend/config/server-config.ts'
import { openAccess } from '#src/backend/startup/open-access.ts'
import { Lifecycle } from '#src/base/lifecycle.ts'
import { silentLogger as log } from '#src/base/logger-port.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { MemoryValues } from '#support/memory-values.ts'
import { fixture, httpRuntime } from '#support/backend/api-fixture.ts'

export const KEY = 'the secret of the login service 01'
export const OTHER_KEY = 'the secret of the login service 02'

/** The real app with guest login on. Its virtual clock starts on the given day. */
export async function guestServer(environment: Record<string, string> = {}, day = 0) {
  const config = loadConfig({ GUESTS: 'true', PLAYER_KEY: KEY, ...environment })
  const runtime = { ...httpRuntime().runtime, wallNowMs: () => day * 86_400_000 }
  const client = { send: () => Promise.reject(new Error('there is no other server')), close: async () => {} }
  const deps = {
    values: new MemoryValues(),
    client,
    runtime,
    log,
    lifecycle: new Lifecycle(log),
    reportDiscard: () => {},
  }
  const { playerTokens: players, guestTokens } = await openAccess(config, deps)

  const credentials = clusterCredentials()
  const access = new Access({ credentials, clock: runtime, region: 'main', ...(players && { players }) })
  const rateLimiter = new RateLimiter(runtime)
  const server = fixture('main', { access, guestTokens, rateLimiter, trustedProxies: config.trustedProxies })
  return { ...server, rateLimiter }
}
