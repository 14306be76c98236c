import { lookup } from 'node:dns/promises'
import type { Logger } from '../base/logger-port.ts'
import { sharedToken } from './shared-token.ts'
import { type Application, createApplication } from '../platform/http/application.ts'
import { type HttpServer, listen, type ListenOptions, type ServerBounds } from '../platform/http/listen.ts'
import { MAX_GOSSIP_BYTES } from './peer-client.ts'
import { BodyBudget, createRequestListener } from '../platform/http/request-listener.ts'
import { gossipRoute } from './gossip-route.ts'
import { type PlayerDeps, playerRoutes } from './router.ts'

const REQUEST_TIMEOUT_MS = 30_000
/** The metadata of a player come in the query. */
const MAX_TARGET_LENGTH = 16 * 1024
/** Of all bodies that are being read at once. */
const MAX_TOTAL_BODY_BYTES = 128 * 1024 * 1024
const BOUNDS: Partial<ServerBounds> = { requestTimeoutMs: REQUEST_TIMEOUT_MS, stalledMs: 30_000 }

/** The HTTP interface of a gossiper. */
export function createPlayersApplication(parts: PlayerDeps): Application {
  const { runtime, log, events, token, hostNames } = parts
  return createApplication({
    routes: [...playerRoutes(parts), gossipRoute(parts)],
    runtime,
    log,
    logsQuietly: true,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    maxTargetLength: MAX_TARGET_LENGTH,
    ...(token !== undefined && { access: sharedToken(token) }),
    ...(hostNames && {
      hosts: { names: hostNames, remedy: 'use its address or localhost, or start it with --hosts' },
    }),
    events: {
      requestFinished: (route, ...measured) =>
        events.requestFinished(route === 'unmatched' ? 'other' : route, ...measured),
    },
  })
}

interface PlayersListenOptions extends Pick<ListenOptions, 'port' | 'tls'> {
  /** Empty: all interfaces. Of the addresses of "localhost" the IPv4 one is taken, as Go programs do. */
  readonly host: string
  readonly log: Logger
  readonly maxConnections?: number
}

export async function listenForPlayers(
  application: Application,
  { host, maxConnections, ...options }: PlayersListenOptions,
): Promise<HttpServer> {
  const budget = new BodyBudget(MAX_GOSSIP_BYTES, MAX_TOTAL_BODY_BYTES)
  return listen(createRequestListener(application, budget), {
    ...options,
    host: host === '' ? undefined : (await lookup(host, { order: 'ipv4first' })).address,
    bounds: { ...BOUNDS, ...(maxConnections !== undefined && { maxConnections }) },
  })
}
