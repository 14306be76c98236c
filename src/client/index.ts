/// <reference lib="dom" />
import { checkOptions, checkStart, checkToken, checkUrl } from './arguments.ts'
import { GamemeshError } from './errors.ts'
import { GameSession, type SessionState } from './session.ts'
import { type Region, Servers, type TokenSource } from './servers.ts'

export { GamemeshError } from './errors.ts'
export { GameSession, type Player, type SessionEvents } from './session.ts'
export type { Region, TokenSource } from './servers.ts'

export interface ConnectOptions {
  /** The token of your login service, or a function that gets one. Needed if the servers have a PLAYER_KEY. */
  readonly token?: TokenSource
  readonly signal?: AbortSignal
}

export interface StartOptions {
  /** The region to play in, if it has room. Otherwise the best one is chosen. */
  readonly region?: string
  readonly signal?: AbortSignal
}

/** The servers take no more. */
const MAX_MEASURED_REGIONS = 32

/** Finds the regions behind this address, and measures the way to each. */
export async function connect(url: string, options: ConnectOptions = {}): Promise<Gamemesh> {
  // Fails here rather than in `start`, which would leave a session behind.
  if (typeof WebSocket === 'undefined')
    throw new GamemeshError(
      'unsupported_runtime',
      'This runtime has no global WebSocket. Use Node 22 or later, or run Node 20 with --experimental-websocket.',
    )
  const base = checkUrl(url)
  checkOptions(options)
  const { token, signal } = options
  if (token !== undefined && typeof token !== 'function') checkToken(token)
  const servers = new Servers(base, token)
  await servers.measure(signal)
  return new Gamemesh(servers)
}

/** The servers of a game. */
export class Gamemesh {
  readonly #servers: Servers

  constructor(servers: Servers) {
    this.#servers = servers
  }

  /** The nearest first. */
  get regions(): readonly Region[] {
    return this.#servers.regions
  }

  /** Starts a session of the player, or goes on with the one that this page or another server knows. */
  async start(userId: string, options: StartOptions = {}): Promise<GameSession> {
    checkOptions(options)
    const { region, signal } = options
    checkStart(userId, region)
    const measured = this.regions.flatMap((one) => (one.latencyMs ? [[one.region, one.latencyMs]] : []))
    const body = {
      user_id: userId,
      region,
      latencies_ms: Object.fromEntries(measured.slice(0, MAX_MEASURED_REGIONS)),
    }
    const memory = pageMemory()
    const place = `gamemesh ${userId}`
    // A reloaded page repeats its start, and gets its session back. So the key is kept before the answer is there.
    const start = (key: string) => {
      memory?.setItem(place, key)
      return this.#servers.request<SessionState>('POST', '/game/start', { body, key, signal })
    }
    let state = await start(memory?.getItem(place) ?? newKey())
    if (state.status !== 'active') state = await start(newKey())
    return new GameSession(this.#servers, state)
  }
}

/** Pages without HTTPS have no `randomUUID`. */
function newKey(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-')
}

/** Absent outside browsers, and in frames that may not store anything. */
function pageMemory(): Storage | undefined {
  try {
    return globalThis.document && globalThis.sessionStorage
  } catch {
    return undefined
  }
}
