import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type Deadline, every, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { ListPosition, SessionEvents, SessionStore } from '../sessions/ports.ts'
import { type Session, UNKNOWN_REGION } from '../sessions/session.ts'
import type { GoneRegions } from './unavailable-regions.ts'
import { place, type RankedServer } from './placement/place.ts'
import { PLACEMENT_POLICIES } from './placement/policies.ts'
import { RecentStarts } from './placement/recent-starts.ts'
import type { ServerFacts } from './server-registry.ts'

const ROUND_MS = 1_000
/** How often the store is asked which regions have sessions. A region fails for minutes before its sessions move. */
const LOOK_MS = 10_000
const STEP_SIZE = 200
const MOVES_AT_ONCE = 32
/** For one page of the list, or one move. Longer than a request may take: no caller waits, and a slow store must not stop the work. */
const STEP_DEADLINE_MS = 15_000

interface EvacuationDeps {
  readonly store: Pick<SessionStore, 'activeRegions' | 'listActive' | 'countActive' | 'move'>
  readonly regions: Pick<GoneRegions, 'drained' | 'watch' | 'outageMs' | 'isMine' | 'takingServers'>
  /** 0: the sessions of failed regions stay. */
  readonly failoverAfterMs: number
  readonly movesPerSecond: number
  readonly events: Pick<SessionEvents, 'sessionMoved'>
  readonly runtime: Runtime
  readonly log: Logger
}

/** How far a region is emptied. */
interface Progress {
  moved: number
  /** Where the next step begins: sessions that cannot be moved now do not hold up the others. */
  after?: ListPosition | undefined
  isStuck?: boolean
}

/**
 * Moves the sessions of drained and failed regions to others. A region's list of active sessions is the work that is left:
 * after a crash another server goes on with it. Each region falls to one server, and if two of them take it, each session
 * still moves once.
 */
export class Evacuation {
  readonly #parts: EvacuationDeps
  readonly #stop = new AbortController()
  /** Spreads the sessions that move between two counts of the regions. */
  readonly #starts = new RecentStarts()
  readonly #underWay = new Map<string, Progress>()
  /** Counts of the regions with a capacity. Those in the registry are seconds old, and would miss the latest moves. */
  readonly #counts = new Map<string, { activeSessions: number; countedAtMs: number }>()
  #countedAtMs = Number.NEGATIVE_INFINITY
  #loop: Promise<void> | undefined
  #withSessions: readonly string[] = []
  #lookedAtMs = Number.NEGATIVE_INFINITY

  constructor(parts: EvacuationDeps) {
    this.#parts = parts
  }

  start(): void {
    const { runtime } = this.#parts
    const round = async () => {
      const endMs = runtime.monotonicNowMs() + ROUND_MS
      await this.#round()
      return endMs
    }
    this.#loop = every(runtime, this.#stop.signal, round, (endMs) =>
      Math.max(0, endMs - runtime.monotonicNowMs()),
    )
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #round(): Promise<void> {
    const regions = await this.#regionsToEmpty()
    for (const region of this.#underWay.keys()) if (!regions.includes(region)) this.#underWay.delete(region)
    let left = this.#parts.movesPerSecond
    for (const [index, region] of regions.entries()) {
      const share = Math.ceil(left / (regions.length - index))
      left -= await this.#orElse(0, () => this.#empty(region, share))
    }
  }

  /** The store may fail for one region alone, which must not hold up the others. */
  async #orElse<T>(other: T, work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      // /ready and every request report an unreachable store; the next round goes on.
      this.#parts.log.debug('a round of moves was cut short', { error: errorMessage(error) })
      return other
    }
  }

  async #regionsToEmpty(): Promise<string[]> {
    const { store, regions, failoverAfterMs, runtime } = this.#parts
    const nowMs = runtime.monotonicNowMs()
    if (failoverAfterMs > 0 && nowMs - this.#lookedAtMs >= LOOK_MS) {
      this.#lookedAtMs = nowMs
      this.#withSessions = await this.#orElse(this.#withSessions, () =>
        this.#inTime((deadline) => store.activeRegions(deadline)),
      )
      regions.watch(this.#withSessions.filter((region) => region !== UNKNOWN_REGION))
    }
    const failed = this.#withSessions.filter((region) => regions.outageMs(region) >= failoverAfterMs)
    return [...new Set([...regions.drained, ...failed])].filter((region) => regions.isMine(region))
  }

  /** Returns how many sessions it has tried to move. */
  async #empty(region: string, limit: number): Promise<number> {
    const { store, runtime, log } = this.#parts
    const progress = this.#underWay.get(region) ?? { moved: 0 }
    this.#underWay.set(region, progress)
    let tried = 0
    while (tried < limit && !this.#stop.signal.aborted) {
      const { after } = progress
      const page = { limit: Math.min(STEP_SIZE, limit - tried), ...(after && { after }) }
      const query = { region, nowMs: runtime.wallNowMs(), ...page }
      const { sessions, next } = await this.#inTime((deadline) => store.listActive(query, deadline))
      if (sessions.length > 0) await this.#countTargets()
      if (sessions.length > 0 && !this.#target(region)) {
        this.#warnOnce(region, progress)
        break
      }
      progress.after = next
      progress.moved += await this.#moveAll(sessions)
      tried += sessions.length
      if (next) continue
      if (!after && sessions.length === 0 && progress.moved > 0) {
        log.info('all sessions of the region have moved', { of_region: region, sessions: progress.moved })
        progress.moved = 0
      }
      break
    }
    return tried
  }

  /** Runs between batches of moves, so each move is either in the count or in `#starts`. */
  async #countTargets(): Promise<void> {
    const { store, regions, runtime } = this.#parts
    if (runtime.monotonicNowMs() - this.#countedAtMs < LOOK_MS) return
    const limited = regions.takingServers().filter(({ facts }) => facts.isProven && facts.capacity)
    const count = async (region: string) => {
      const activeSessions = await this.#inTime((deadline) => store.countActive(region, deadline))
      this.#counts.set(region, { activeSessions, countedAtMs: runtime.wallNowMs() })
    }
    await Promise.allSettled([...new Set(limited.map(({ facts }) => facts.region))].map(count))
    this.#countedAtMs = runtime.monotonicNowMs()
  }

  #warnOnce(region: string, progress: Progress): void {
    if (progress.isStuck) return
    progress.isStuck = true
    this.#parts.log.warn('the sessions of a region have to leave it, and no other region takes them', {
      of_region: region,
      remedy: 'start a server in another region, or release a drained one',
    })
  }

  async #moveAll(sessions: readonly Session[]): Promise<number> {
    const left = sessions.values()
    let moved = 0
    const moveNext = async () => {
      for (const session of left) {
        if (this.#stop.signal.aborted) return
        if (await this.#move(session)) moved += 1
      }
    }
    await Promise.all(Array.from({ length: MOVES_AT_ONCE }, moveNext))
    return moved
  }

  async #move({ sessionId, region: from }: Session): Promise<boolean> {
    const { store, events, runtime, log } = this.#parts
    const best = this.#target(from)
    if (!best) return false
    const takeBack = this.#starts.add(best.instance, best.siblings)
    const command = { from, to: best.instance.region, nowMs: runtime.wallNowMs() }
    try {
      const result = await this.#inTime((deadline) => store.move(sessionId, command, deadline))
      if (result?.hasMoved) {
        events.sessionMoved(result.session)
        return true
      }
    } catch (error) {
      log.debug('a session stays for now', { session_id: sessionId, error: errorMessage(error) })
    }
    takeBack()
    return false
  }

  /** The emptiest region. Unlike a start, a move does not contact its target, so unauthenticated servers rank even below main. */
  #target(from: string): RankedServer | undefined {
    return (
      this.#place(from, ({ role, isProven }) => role === 'regional' && isProven) ??
      this.#place(from, ({ role }) => role === 'main') ??
      this.#place(from, ({ isProven }) => !isProven)
    )
  }

  #place(from: string, isCandidate: (facts: ServerFacts) => boolean): RankedServer | undefined {
    const servers = this.#parts.regions
      .takingServers()
      .filter(({ facts }) => isCandidate(facts) && facts.region !== from)
      .map(({ facts }) => ({
        ...facts,
        liveness: 'available' as const,
        lastSeenAtMs: 0,
        countedAtMs: facts.countedAt ?? 0,
        ...(facts.capacity !== undefined && this.#counts.get(facts.region)),
      }))
    const { ranked } = place(servers, PLACEMENT_POLICIES.load, { turn: 0 }, this.#starts)
    return ranked.find(({ freeSlots }) => freeSlots > 0)
  }

  #inTime<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#parts.runtime, STEP_DEADLINE_MS, work)
  }
}
