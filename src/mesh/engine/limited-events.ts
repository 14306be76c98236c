import { RotatingBloom } from '../broadcast/rotating-bloom.ts'
import { type SeenIds, SeenWindow } from '../broadcast/seen-window.ts'
import { sample } from '../membership/sample.ts'
import { MAX_HOPS } from '../wire/limits.ts'
import type { LimitedEvent } from '../wire/messages.ts'
import type { EngineConfig } from './config.ts'
import type { EngineDeps } from './deps.ts'

/** Best-effort broadcasts with a TTL. Each node forwards a message once, to random peers (rumor mongering). */
export class LimitedEvents {
  readonly #deps: EngineDeps
  readonly #seen: SeenIds

  constructor(deps: EngineDeps) {
    this.#deps = deps
    this.#seen = createSeenIds(deps.config)
  }

  send(id: string, name: string, bytes: Uint8Array, ttl: number, nowMs: number): void {
    const { table } = this.#deps
    const origin = table.self.row.name
    this.#seen.testAndAdd(id, nowMs)
    this.#forward({ type: 'limited-event', origin, id, name, bytes, ttl, hops: 0 }, [])
  }

  receive(from: string, event: LimitedEvent, nowMs: number): void {
    const { outbox } = this.#deps
    if (this.#seen.testAndAdd(event.id, nowMs)) return
    const { origin, name, bytes } = event
    outbox.event({ kind: 'broadcast', origin, name, bytes })
    this.#forward({ ...event, hops: Math.min(event.hops + 1, MAX_HOPS) }, [origin, from])
  }

  #forward(event: LimitedEvent, excluded: readonly string[]): void {
    if (event.ttl <= 0 || event.hops >= MAX_HOPS) return
    const { config, table, random, outbox } = this.#deps
    const others = table.others().filter((name) => !excluded.includes(name))
    for (const name of sample(random, others, config.fanout)) {
      const address = table.get(name)?.row.address
      if (address !== undefined) outbox.send(address, { ...event, ttl: event.ttl - 1 })
    }
  }
}

/** A generous upper bound on how long a best-effort broadcast can stay in transit. */
const MAX_LIFETIME_MS = 60_000
const FALSE_POSITIVE_RATE = 0.001

function createSeenIds({ dedup, seenMs, maxSeen }: EngineConfig): SeenIds {
  const times = { retentionMs: seenMs, maxLifetimeMs: MAX_LIFETIME_MS }
  return dedup === 'window'
    ? new SeenWindow({ ...times, maxIds: maxSeen })
    : new RotatingBloom({ ...times, expectedIds: maxSeen, falsePositiveRate: FALSE_POSITIVE_RATE })
}
