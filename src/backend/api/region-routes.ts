import type { Logger } from '../../base/logger-port.ts'
import type { MeshMember } from '../regions/mesh-port.ts'
import type { RegionInstance } from '../regions/region.ts'
import { sessionsByServer } from '../regions/region-load.ts'
import { forbidden } from '../../platform/http/check-caller.ts'
import { isPublicHost, isRejectedAddress } from '../forwarding/forbidden-addresses.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { Route } from '../../platform/http/router.ts'
import {
  regionList,
  type RegionView,
  registerAnswer,
  type RegisterAnswer,
  registerRequest,
  serverList,
  type ServerView,
} from './schemas/region.ts'
import {
  jsonAnswer,
  jsonBody,
  problemAnswer,
  REJECTED_BODY,
  rfc3339,
  UNAVAILABLE,
  validated,
} from './common.ts'
import type { RegionDirectory, ServerDirectory } from './ports.ts'

export function regionRoutes(regions: RegionDirectory): Route[] {
  return [registerRoute(regions), listRoute(regions)]
}

/** Anyone can register addresses in an open cluster, and must not fill the log. */
const MAX_WARNINGS = 100

function registerRoute(regions: RegionDirectory): Route {
  const warnedOf = new Set<string>()
  const warnOnce = (region: string, baseUrl: string, log: Logger) => {
    const { protocol, hostname } = new URL(baseUrl)
    if (protocol === 'https:' || !isPublicHost(hostname)) return
    if (warnedOf.has(baseUrl) || warnedOf.size === MAX_WARNINGS) return
    warnedOf.add(baseUrl)
    log.warn(
      'a region has a public address without encryption: others on the way can read and repeat its requests',
      {
        to_region: region,
        base_url: baseUrl,
        remedy:
          'let a proxy in front of the region serve https, and set PUBLIC_URL there to the https address',
      },
    )
  }
  return {
    method: 'POST',
    path: '/api/regions/register',
    takes: 'object',
    quiet: true,
    callers: ['region', 'operator'],
    operation: {
      operationId: 'registerRegion',
      summary: 'Register a regional server, again and again: each registration is a heartbeat',
      tags: ['regions'],
      requestBody: jsonBody(registerRequest),
      responses: {
        200: jsonAnswer('The server is registered.', registerAnswer),
        ...REJECTED_BODY,
        429: problemAnswer('The registry is full.'),
        503: UNAVAILABLE,
      },
    },
    handle({ body, caller, context }) {
      const given = validated(registerRequest, body)
      if (caller.kind === 'region' && caller.region !== given.region)
        throw forbidden(`the token is for the region "${caller.region}"`)
      checkAddress(given.base_url)
      const isProven = caller.kind === 'region' || caller.kind === 'operator'
      const registered = regions.register({
        region: given.region,
        instance: given.instance,
        baseUrl: given.base_url,
        intervalMs: given.interval_seconds * 1000,
        draining: given.draining,
        isProven,
        ...(given.capacity !== undefined && { capacity: given.capacity }),
        ...(given.active_sessions !== undefined && { activeSessions: given.active_sessions }),
        ...(given.counted_at !== undefined && { countedAt: given.counted_at }),
        ...(given.location && { location: given.location }),
        ...(given.player_url !== undefined && { playerUrl: given.player_url }),
        // A server takes batches only with a proof, which others do not get.
        ...(isProven && given.starts_per_batch !== undefined && { startsPerBatch: given.starts_per_batch }),
      })
      warnOnce(registered.region, registered.baseUrl, context.log)
      const answer: RegisterAnswer = {
        region: registered.region,
        instance: registered.instance,
        base_url: registered.baseUrl,
        status: 'registered',
        interval_seconds: registered.intervalMs / 1000,
      }
      return { status: 200, body: answer }
    },
  }
}

/** Names are checked at each connection, because they may point elsewhere by then. */
function checkAddress(baseUrl: string): void {
  if (!isRejectedAddress(new URL(baseUrl).hostname)) return
  const message = 'must not be a link-local, multicast or metadata address'
  throw new RequestRejectedError('invalid_request', `base_url ${message}`, {
    errors: [{ path: 'base_url', message }],
  })
}

function listRoute(regions: RegionDirectory): Route {
  return {
    method: 'GET',
    path: '/api/regions',
    callers: ['region', 'operator'],
    operation: {
      operationId: 'listRegions',
      summary: 'The regional servers that have registered',
      tags: ['regions'],
      responses: { 200: jsonAnswer('All of them.', regionList) },
    },
    handle() {
      const servers = regions.list()
      const sessions = sessionsByServer(servers)
      const views = servers.map((server) => regionView(server, sessions.get(server)))
      return { status: 200, body: { regions: views } }
    },
  }
}

function regionView(instance: RegionInstance, activeSessions: number | undefined): RegionView {
  return {
    region: instance.region,
    instance: instance.instance,
    base_url: instance.baseUrl,
    status: instance.draining && instance.liveness === 'available' ? 'draining' : instance.liveness,
    last_seen: rfc3339(instance.lastSeenAtMs),
    interval_seconds: instance.intervalMs / 1000,
    ...(instance.capacity !== undefined && { capacity: instance.capacity }),
    ...(activeSessions !== undefined && { active_sessions: activeSessions }),
    ...(instance.location && { location: instance.location }),
  }
}

export function serversRoute(servers: ServerDirectory): Route {
  return {
    method: 'GET',
    path: '/api/servers',
    callers: ['region', 'operator'],
    operation: {
      operationId: 'listServers',
      summary: 'All servers in the mesh, main ones too, as the asked server sees them',
      tags: ['regions'],
      responses: { 200: jsonAnswer('All of them.', serverList) },
    },
    handle: () => ({ status: 200, body: { servers: servers.members().map(serverView) } }),
  }
}

function serverView({ name, address, status, isSelf, facts }: MeshMember): ServerView {
  return {
    name,
    status,
    is_self: isSelf,
    mesh_address: address,
    ...(facts && {
      role: facts.role,
      region: facts.region,
      instance: facts.instance,
      base_url: facts.baseUrl,
      draining: facts.draining,
      ...(facts.capacity !== undefined && { capacity: facts.capacity }),
      ...(facts.activeSessions !== undefined && { active_sessions: facts.activeSessions }),
    }),
  }
}
