import { hasStarted, type Match } from '#src/backend/matches/match.ts'
import { Tally, type Violation } from '#src/lab/simulator/world/trace.ts'
import type { FleetWorld } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'
import { entriesOf, type LogState } from './log-rules.ts'

/** What a series of runs must reach to be a meaningful test of the log. */
export const LOG_SITUATIONS = ['gap fetched', 'page with more', 'player left'] as const

export interface EntryView {
  readonly state_version: number
  readonly now_ms: number
  readonly data: unknown
}

export interface RangeView {
  readonly after: number
  readonly through: number
  readonly entries: readonly EntryView[]
}

interface CommittedEntry {
  readonly version: number
  readonly readers: readonly string[]
}

/**
 * Compares what players receive with the committed log of the run's only match.
 * It rebuilds that log from the events in the committed state, and so depends on neither the row's tail nor the chunks.
 */
export class LogHistory {
  readonly violations: Violation[] = []
  readonly situations = new Tally()
  /** The state version of the last committed row. */
  version = 0
  readonly #world: FleetWorld
  /** Keyed by the entry's JSON, in the order of the log. */
  readonly #entries = new Map<string, CommittedEntry>()
  readonly #departed = new Set<string | undefined>()

  constructor(world: FleetWorld) {
    this.#world = world
    world.matches.onCommit = (table, _key, row) => {
      if (table === 'matches' && row) this.#commit(JSON.parse(row.data))
    }
  }

  /** Checks that the range has exactly the player's committed entries. */
  check(userId: string, source: string, { after, through, entries }: RangeView): void {
    const received = entries.map((entry) => JSON.stringify(entry))
    const expected = [...this.#entries]
      .filter(([, { version, readers }]) => version > after && version <= through && readers.includes(userId))
      .map(([json]) => json)

    const rule = this.#findViolation(userId, received, expected)
    if (!rule) return
    const versions = entries.map((entry) => entry.state_version).join()
    this.fail(rule, `${userId}, ${source} after ${after} through ${through}: ${versions}`)
  }

  count(situation: (typeof LOG_SITUATIONS)[number]): void {
    this.situations.add(situation)
  }

  fail(rule: FleetRule, detail: string): void {
    this.#world.trace.add('checker', `${rule}: ${detail}`)
    this.violations.push({ rule, detail })
  }

  #findViolation(userId: string, received: string[], expected: string[]): FleetRule | undefined {
    const unique = new Set(received)
    if (received.some((json) => !this.#entries.has(json))) return 'a log entry was never committed'
    if (received.some((json) => !this.#entries.get(json)?.readers.includes(userId)))
      return 'a log entry was leaked'
    if (unique.size < received.length) return 'a log entry was repeated'
    if (expected.some((json) => !unique.has(json))) return 'a log entry is missing'
    if (received.some((json, index) => json !== expected[index])) return 'a log entry is out of order'
    return undefined
  }

  #commit(match: Match): void {
    if (!hasStarted(match)) return
    const { userIds, events }: LogState = JSON.parse(match.stateJson)

    for (const event of events.slice(this.version)) {
      const version = ++this.version
      if (event.type === 'leave') this.#departed.add(event.userId)

      for (const { data, to = userIds } of entriesOf(event, version, userIds)) {
        const view: EntryView = { state_version: version, now_ms: event.nowMs, data }
        const readers = to.filter((userId) => !this.#departed.has(userId))
        this.#entries.set(JSON.stringify(view), { version, readers })
      }
    }
  }
}
