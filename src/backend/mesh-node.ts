import { createHash } from 'node:crypto'
import { errorMessage } from '../base/errors.ts'
import { isObject } from '../base/exact-json.ts'
import { type Logger, logUnexpected } from '../base/logger-port.ts'
import { advertisedAddress, createNode, type Surroundings } from '../mesh/sdk/create-node.ts'
import type { MemberInfo, NodeEvent } from '../mesh/sdk/node-event.ts'
import type { NodeOptions } from '../mesh/sdk/node-options.ts'
import { formatAddress, parseAddress } from '../mesh/transport/addresses.ts'
import { MAX_NAME_LENGTH } from '../mesh/wire/limits.ts'
import type { Mesh, MeshEvents, MeshMember, MeshView } from './regions/mesh-port.ts'
import { serverFactsIn } from './regions/server-registry.ts'
import type { ServerConfig } from './config/server-config.ts'

const CLUSTER = 'gamemesh-servers'
/** How long a server that stops tells the others that it leaves. */
const LEAVE_MS = 300
/** Less than the time between two attempts. */
const JOIN_TIMEOUT_MS = 4_000
/** The key of a server's facts in the metadata of its node. */
const FACTS = 'server'
/** The name of all broadcasts. */
const NEWS = 'news'
const VIEWS = 'views'
const VIEWS_TIMEOUT_MS = 1_000

const STATUSES: readonly unknown[] = ['alive', 'suspect', 'dead', 'left']
const WILDCARDS: readonly string[] = ['0.0.0.0', '::']

interface Addresses {
  readonly listen: string
  readonly advertise: string
}

/** The mesh has a port of its own, any free one: the book tells the others where it is. */
export function meshAddresses({ host, storage, meshAddress }: ServerConfig): Addresses {
  if (meshAddress !== undefined) {
    const { port } = parseAddress(meshAddress)
    return { listen: formatAddress({ host, port }), advertise: meshAddress }
  }
  // The servers of an embedded store are on one machine, whose other addresses may change.
  const ownHost = storage.kind === 'embedded' && WILDCARDS.includes(host) ? '127.0.0.1' : host
  const listen = formatAddress({ host: ownHost, port: 0 })
  return { listen, advertise: advertisedAddress(listen, undefined) ?? listen }
}

export interface MeshNodeDeps {
  readonly addresses: Addresses
  /** Of this process's HTTP server. */
  readonly httpPort: number
  readonly secret?: NodeOptions['secret']
  readonly events: MeshEvents
  readonly log: Logger
  /** What the simulator replaces. */
  readonly around: Partial<Surroundings>
}

/** Opens the node of this server, which is a mesh of one until it joins others. */
export async function openMeshNode(parts: MeshNodeDeps): Promise<Mesh> {
  const { addresses, httpPort, secret, events, log, around } = parts
  const place = formatAddress({ host: parseAddress(addresses.advertise).host, port: httpPort })
  let isOpen = true
  const node = await createNode(
    {
      // The same after a restart, so that the old life is replaced at once.
      name: place.length > MAX_NAME_LENGTH ? createHash('sha256').update(place).digest('hex') : place,
      cluster: CLUSTER,
      preset: 'lan',
      ...addresses,
      ...(secret !== undefined && { secret }),
      engine: { leaveMs: LEAVE_MS },
      onEvent(event) {
        if (event.kind === 'closed' && isOpen) {
          isOpen = false
          events.ended(event.reason)
        }
        if (event.kind === 'round') events.answered()
        if (event.kind === 'broadcast') return events.told(event.payload.text)
        // The member's end was reported when it came.
        if (event.kind === 'forget') return undefined
        if ('member' in event) events.changed(memberOf(event.member))
        else logEvent(event, log)
      },
      onError: (error) => logUnexpected(log, error),
    },
    around,
  )
  node.answer(VIEWS, () => Object.fromEntries(node.members().map(({ name, status }) => [name, status])))
  return {
    name: node.name,
    address: node.address,
    origin: `http://${place}`,
    members: () => node.members().map(memberOf),
    describe: (facts) => {
      if (isOpen) node.describe({ [FACTS]: JSON.stringify(facts) })
    },
    async askViews() {
      if (!isOpen) return []
      const views = new Map<string, MeshView>()
      for (const { name: member, status } of node.members())
        if (status !== 'left') views.set(member, { name: member, members: {} })
      const askedMs = performance.now()
      for await (const answer of node.query(VIEWS, undefined, { timeoutMs: VIEWS_TIMEOUT_MS })) {
        const members = answer.payload.json
        if (!answer.ok || !isMemberStatuses(members)) continue
        views.set(answer.from, { name: answer.from, answeredMs: performance.now() - askedMs, members })
      }
      return [...views.values()]
    },
    broadcast(text) {
      if (!isOpen) return
      node.broadcast(NEWS, new TextEncoder().encode(text)).catch((error: unknown) => {
        log.debug('news were not sent', { error: errorMessage(error) })
      })
    },
    async join(seeds) {
      await node.join(seeds, { timeoutMs: JOIN_TIMEOUT_MS })
    },
    async close() {
      isOpen = false
      await node.close({ leave: true })
    },
  }
}

function isMemberStatuses(value: unknown): value is MeshView['members'] {
  return isObject(value) && Object.values(value).every((status) => STATUSES.includes(status))
}

function memberOf({ name, address, status, isSelf, metadata }: MemberInfo): MeshMember {
  const facts = serverFactsIn(metadata[FACTS])
  return { name, address, status, isSelf, ...(facts && { facts }) }
}

function logEvent(event: Exclude<NodeEvent, { readonly member: MemberInfo }>, log: Logger): void {
  switch (event.kind) {
    case 'fault':
      return log.debug('the mesh refused a connection or frame', { peer: event.from, reason: event.reason })
    case 'join-refused':
      return log.debug('a server refused this one in the mesh', { peer: event.address, code: event.code })
    case 'displaced':
      return log.error('another server has the name of this one in the mesh', {
        address: event.address,
        remedy: 'set MESH_ADDRESS on both to addresses that differ',
      })
    case 'overload':
      if (event.begins) log.warn('overload of the mesh', { what: event.what, detail: event.detail })
  }
}
