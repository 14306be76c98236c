import { RotatingBloom } from '../broadcast/rotating-bloom.ts'
import { type SeenIds, SeenWindow } from '../broadcast/seen-window.ts'
import { sample } from '../membership/sample.ts'
import { MAX_HOPS } from '../wire/limits.ts'
import type { LimitedEvent } from '../wire/messages.ts'
import type { EngineConfig } from './config.ts'
import type { EngineDeps } from './parts.ts'

/** Broadcasts with a limited number of hops: each node forwards an event once, to random members (rumour mongering). */
export class LimitedEvents {
  readonly #parts: EngineDeps
  readonly #seen: SeenIds

  constructor(parts: EngineDeps) {
    this.#parts = parts
    this.#seen = createSeenIds(parts.config)
  }

  send(id: string, name: string, bytes: Uint8Array, ttl: number, nowMs: number): void {
    const { table } = this.#parts
    const origin = table.self.row.name
    this.#seen.testAndAdd(id, nowMs)
    this.#forward({ type: 'limited-event', origin, id, name, bytes, ttl, hops: 0 }, [])
  }

  receive(from: string | undefined, event: LimitedEvent, nowMs: number): void {
    const { outbox } = this.#parts
    if (this.#seen.testAndAdd(event.id, nowMs)) return
    const { origin, name, bytes } = event
    outbox.event({ kind: 'broadcast', origin, name, bytes })
    this.#forward(
      { ...event, hops: Math.min(event.hops + 1, MAX_HOPS) },
      from === undefined ? [origin] : [origin, from],
    )
  }

  #forward(event: LimitedEvent, except: readonly string[]): void {
    if (event.ttl <= 0 || event.hops >= MAX_HOPS) return
    const { config, table, random, outbox } = this.#parts
    const others = table.others().filter((name) => !except.includes(name))
    for (const name of sample(random, others, config.fanout)) {
      const address = table.get(name)?.row.address
      if (address !== undefined) outbox.send(address, { ...event, ttl: event.ttl - 1 })
    }
  }
}

/** Far more than the hops of a limited broadcast take. */
const LONGEST_LIFE_MS = 60_000
const FALSE_POSITIVE_RATE = 0.001

function createSeenIds({ dedup, seenMs, maxSeen }: EngineConfig): SeenIds {
  const times = { retentionMs: seenMs, longestLifeMs: LONGEST_LIFE_MS }
  return dedup === 'window'
    ? new SeenWindow({ ...times, maxIds: maxSeen })
    : new RotatingBloom({ ...times, expectedIds: maxSeen, falsePositiveRate: FALSE_POSITIVE_RATE })
}
