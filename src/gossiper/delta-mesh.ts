import { type Logger, logUnexpected } from '../base/logger-port.ts'
import type { Runtime } from '../base/runtime-port.ts'
import type { EngineConfig } from '../mesh/engine/config.ts'
import { MAX_SEEDS } from '../mesh/engine/joining.ts'
import { TIMING_PRESETS } from '../mesh/membership/timing.ts'
import { createNode } from '../mesh/sdk/create-node.ts'
import type { GossipNode } from '../mesh/sdk/gossip-node.ts'
import { MEMBER_EVENTS, type NodeEvent } from '../mesh/sdk/node-event.ts'
import type { HttpFrames } from './http-frames.ts'
import { wallNanos } from './router.ts'
import { type Board, MAX_PLAYERS } from './player-board.ts'
import type { GossiperEvents } from './events.ts'
import type { GossiperConfig } from './config.ts'

export interface GossiperMeshDeps {
  readonly config: GossiperConfig
  readonly board: Board
  readonly frames: HttpFrames
  readonly runtime: Runtime
  readonly log: Logger
  readonly events: GossiperEvents
  /** Called with the reason when the node cannot continue. */
  readonly onFatal: (reason: string) => void
}

interface ObserverDeps extends Pick<GossiperMeshDeps, 'log' | 'events' | 'onFatal'> {
  readonly config: Pick<GossiperConfig, 'id' | 'peers' | 'dataDir'>
}

const CLUSTER = 'gossiper'
/** Timing values from this preset are scaled to the configured gossip interval. */
const PRESET = TIMING_PRESETS.lan
/** How long a stopping node waits for its leave notification to propagate. */
const LEAVE_MS = 500
const MAX_FOLLOW_UP_MS = 400

/** Starts the mesh node for `--delta` mode, in which nodes exchange only changes instead of the full state. */
export async function openGossiperMesh(deps: GossiperMeshDeps): Promise<GossipNode> {
  const { config, board, frames, runtime, log, events } = deps
  const node = await createNode(
    {
      name: config.id,
      cluster: CLUSTER,
      preset: 'lan',
      engine: engineConfig(config),
      types: [board.type],
      ...(config.dataDir !== undefined && { dataDir: config.dataDir }),
      onEvent: (event) => observe(event, deps),
      onError: (error) => logUnexpected(log, error),
    },
    {
      transport: frames,
      clock: board.clock,
      wallMs: () => runtime.wallNowMs(),
      random: runtime.random('gossiper engine'),
    },
  )
  board.connect(
    node,
    () => wallNanos(runtime),
    (age) => events.merged([age]),
  )
  // The error can be ignored, because a rejected join also emits an event, and `observe` handles that event.
  node.join(config.peers.slice(0, MAX_SEEDS), { keepTrying: true }).catch(() => {})
  return node
}

function engineConfig({ intervalMs, fanout }: GossiperConfig): Partial<EngineConfig> {
  const scale = intervalMs / PRESET.probeIntervalMs
  return {
    timing: { ...PRESET, probeIntervalMs: intervalMs, healIntervalMs: PRESET.healIntervalMs * scale },
    fanout,
    maxWaitingWrites: MAX_PLAYERS,
    pushGapMs: intervalMs / 10,
    followUpMs: Math.min(MAX_FOLLOW_UP_MS, intervalMs / 10),
    leaveMs: LEAVE_MS,
  }
}

export function observe(event: NodeEvent, { config, log, events, onFatal }: ObserverDeps): void {
  switch (event.kind) {
    case 'round':
      events.roundStarted()
      return events.exchanged(event.peer, !event.mismatch, event.roundTripMs / 1000)
    case 'join-rejected':
      // Ignore rejections that do not come from a configured peer, because anyone who can reach the port can send one.
      if (!config.peers.includes(event.address))
        return log.debug('ignored an unsolicited join rejection', { peer: event.address, code: event.code })
      if (event.code === 'name_taken')
        return onFatal(`${event.address} rejected this node's join request: ${event.detail}`)
      return log.warn("a peer rejected this node's join request", { peer: event.address, code: event.code })
    case 'route-rejected':
      return log.warn('a peer rejected this node, which will keep retrying', {
        peer: event.address,
        code: event.code,
        detail: event.detail,
      })
    case 'displaced':
      return onFatal(
        `another node with the id "${config.id}" has started${event.address && ` at ${event.address}`}`,
      )
    case 'reborn':
      return log.warn('this node has rejoined the mesh with a higher generation', {
        generation: event.generation,
      })
    case 'closed':
      return onFatal(`the node ${event.reason}`)
    case 'oversized':
      return log.warn("a player's siblings are too large to reach new nodes; update the player", {
        key: event.key,
      })
    case 'unreplicated':
      if (config.dataDir !== undefined)
        return log.info('no peer has confirmed the latest updates; this node sends them when it restarts')
      return log.warn(
        'no peer has confirmed the latest updates, so they may be lost; set --data-dir to keep them',
      )
    case 'fault':
      return log.debug('received a malformed frame from a peer', { peer: event.from, reason: event.reason })
    case 'overload':
      if (event.begins) log.warn('overload', { what: event.what, detail: event.detail })
      return
    case 'broadcast':
    case 'change':
    case 'delta':
    case 'ignored':
    case 'stalled':
      return
    default: {
      const { name: member, address, isSelf } = event.member
      if (!isSelf) log.info('member', { change: CHANGES.get(event.kind), member, address })
    }
  }
}

/** Maps the SDK's event names back to the engine's event names, because the log uses the engine's names. */
const CHANGES = new Map(Object.entries(MEMBER_EVENTS).map(([change, kind]) => [kind, change]))

export function meshGauges(board: Board, node: GossipNode) {
  const others = () => node.members().filter(({ isSelf, status }) => !isSelf && status !== 'left')
  return {
    players: () => board.size,
    waiting: () => node.stats().early,
    phi: () => new Map(others().map(({ name }) => [name, node.phi(name)])),
    members: () => new Map(Object.entries(node.stats().members)),
  }
}
