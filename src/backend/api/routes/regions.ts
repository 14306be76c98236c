import type { RequestHandler, Router } from 'express'
import type { Logger } from '../../../base/logger-port.ts'
import { within } from '../../../base/runtime-port.ts'
import { type Caller, forbidden } from '../../../platform/http/callers.ts'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import { isPublicHost, isForbiddenAddress } from '../../forwarding/forbidden-addresses.ts'
import { sessionsByServer } from '../../regions/region-load.ts'
import type { RegionRegistration } from '../../regions/region.ts'
import { OutcomeUnknownError } from '../../storage/errors.ts'
import type { RegionNames } from '../../regions/region-names.ts'
import type { RegionDirectory, ServerDirectory, SessionsPort } from '../ports.ts'
import type { GameRegionsView } from '../../schemas/player.ts'
import type { Middleware } from '../middleware/middleware.ts'
import {
  type DrainResponse,
  regionParams,
  registerRequest,
  type RemovalResponse,
} from '../../schemas/region.ts'
import { invalidField, validate } from '../validation/validate.ts'
import { gameRegionsView, regionStatusView, regionView, registrationView } from '../views.ts'

export interface RegionsRouterDeps {
  /** All regional servers that are known to this server. */
  readonly gameRegions: Pick<RegionDirectory, 'list'>
  /** The response fields of `GET /game/regions` that describe this server. */
  readonly routingHints?: Omit<GameRegionsView, 'regions'> | undefined
  /** Set only on the main server. */
  readonly regions?: RegionDirectory | undefined
  readonly regionNames: Pick<RegionNames, 'assertKnown' | 'list' | 'remove'>
  readonly servers: ServerDirectory
  readonly sessions: Pick<SessionsPort, 'countActive'>
}

/**
 * Routes that let game clients and operators list the regions. The main server also has routes to register, drain and
 * remove regions.
 */
export function regionsRouter(deps: RegionsRouterDeps, { allow, json, shedLoad }: Middleware): Router {
  const { gameRegions, regions, regionNames, servers, sessions } = deps
  const router = createRouter()

  // This route needs no token, because a game client measures its latency to each region before the player logs in.
  router
    .route('/game/regions')
    .get(
      logQuietly,
      (_req, res) => void res.json({ ...gameRegionsView(gameRegions.list()), ...deps.routingHints }),
    )
    .all(methodNotAllowed)

  router
    .route('/api/regions/status')
    .get(allow('region', 'operator'), shedLoad, async (_req, res) => {
      const { context } = res.locals
      const knownRegions = await regionNames.list(context.deadline)
      const runningServers = [
        ...gameRegions.list().filter(({ liveness }) => liveness === 'available'),
        ...servers
          .members()
          .flatMap(({ status, descriptor }) =>
            status === 'alive' && descriptor?.role === 'main' ? descriptor : [],
          ),
      ]
      const serversByRegion = Map.groupBy(runningServers, ({ region }) => region)
      const statuses = knownRegions.map(async (known) => {
        const active = known.mayHaveSessions ? await sessions.countActive(known.region, context) : 0
        return regionStatusView(known, serversByRegion.get(known.region) ?? [], active)
      })
      res.json({ regions: await Promise.all(statuses) })
    })
    .all(passRemovals, methodNotAllowed)

  if (!regions) return router

  router
    .route('/api/regions')
    .get(allow('region', 'operator'), (_req, res) => {
      const registeredServers = regions.list()
      const load = sessionsByServer(registeredServers)
      res.json({ regions: registeredServers.map((server) => regionView(server, load.get(server))) })
    })
    .all(methodNotAllowed)

  const warnedUrls = new Set<string>()
  router
    .route('/api/regions/register')
    .post(logQuietly, allow('region', 'operator'), json, (req, res) => {
      const { caller, context } = res.locals
      const registration = parseRegistration(req.body, caller)
      if (caller.kind === 'region' && caller.region !== registration.region)
        throw forbidden(`the token is valid only for region "${caller.region}"`)
      checkAddress(registration.baseUrl)
      const server = regions.register(registration, 'isRevoked' in caller ? caller.isRevoked : undefined)
      warnIfUnencrypted(server, warnedUrls, context.log)
      res.json(registrationView(registration))
    })
    .all(passRemovals, methodNotAllowed)

  const setDrained =
    (drained: boolean): RequestHandler =>
    async (req, res) => {
      const { context } = res.locals
      const { region } = validate(regionParams, req.params)
      await regionNames.assertKnown(region, context.deadline)
      try {
        await within(context.deadline, 'the drain update', servers.drain(region, drained))
        const active = await sessions.countActive(region, context)
        res.json({ region, drained, active_sessions: active } satisfies DrainResponse)
      } catch (error) {
        throw new OutcomeUnknownError('the change may have been saved; repeat the request', { cause: error })
      }
    }
  router
    .route('/api/regions/:region/drain')
    .post(allow('operator'), shedLoad, setDrained(true))
    .delete(allow('operator'), shedLoad, setDrained(false))
    .all(methodNotAllowed)

  // This route comes last, because its path parameter would also match "status" and "register".
  router
    .route('/api/regions/:region')
    .delete(allow('operator'), shedLoad, async (req, res) => {
      const { context } = res.locals
      const { region } = validate(regionParams, req.params)
      const active = await sessions.countActive(region, context)
      await regionNames.remove(region, context.deadline)
      res.json({ region, active_sessions: active } satisfies RemovalResponse)
    })
    .all(methodNotAllowed)

  return router
}

/** Lets a DELETE request reach `/api/regions/:region`, because a region can be named "status" or "register". */
const passRemovals: RequestHandler = (req, _res, next) => next(req.method === 'DELETE' ? 'route' : undefined)

function parseRegistration(body: unknown, caller: Caller): RegionRegistration {
  const fields = validate(registerRequest, body)
  return {
    region: fields.region,
    instance: fields.instance,
    baseUrl: fields.base_url,
    intervalMs: fields.interval_seconds * 1000,
    draining: fields.draining,
    isAuthenticated: caller.kind === 'region' || caller.kind === 'operator',
    ...(fields.capacity !== undefined && { capacity: fields.capacity }),
    ...(fields.active_sessions !== undefined && { activeSessions: fields.active_sessions }),
    ...(fields.counted_at !== undefined && { countedAt: fields.counted_at }),
    ...(fields.location && { location: fields.location }),
    ...(fields.player_url !== undefined && { playerUrl: fields.player_url }),
  }
}

/**
 * Rejects forbidden IP addresses to prevent server-side request forgery (SSRF). Hostnames are checked on each
 * connection instead, because their DNS records can change.
 */
function checkAddress(baseUrl: string): void {
  if (isForbiddenAddress(new URL(baseUrl).hostname))
    throw invalidField('base_url', 'must not be a link-local, multicast or cloud metadata address')
}

/**
 * The maximum number of warnings about unencrypted URLs. When authentication is off, anyone could flood the log by
 * registering URLs.
 */
const MAX_WARNINGS = 100

function warnIfUnencrypted({ region, baseUrl }: RegionRegistration, warnedUrls: Set<string>, log: Logger) {
  const { protocol, hostname } = new URL(baseUrl)
  if (protocol === 'https:' || !isPublicHost(hostname)) return
  if (warnedUrls.has(baseUrl) || warnedUrls.size === MAX_WARNINGS) return
  warnedUrls.add(baseUrl)
  log.warn(
    'a region uses plain HTTP on a public address, so requests to it can be intercepted and replayed',
    {
      to_region: region,
      base_url: baseUrl,
      remedy: "put an HTTPS proxy in front of the region, and set the region's PUBLIC_URL to the proxy's URL",
    },
  )
}
