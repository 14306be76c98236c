import type { MatchStore, VersionedRow } from '#src/backend/matches/ports.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { between } from '#src/base/rng.ts'
import { type Deadline, type Runtime, within } from '#src/base/runtime-port.ts'
import { memoryMatchStore } from '#support/memory-matches.ts'
import { type Site, SITES } from '#support/sites/addresses.ts'
import { Network } from '#support/sites/network.ts'

const NEAREST = { eu: 'us', us: 'eu', asia: 'us' } as const
/** Cassandra's default backoff after contention. */
const BACKOFF_MS = [30, 100] as const

/**
 * Models how Paxos rounds from three sites preempt each other on one match.
 * It has no delays until `network` is given some.
 */
export class PaxosSites {
  readonly network = new Network()
  readonly #runtime: Runtime
  readonly #memory = memoryMatchStore()
  readonly #promised = { eu: 0, us: 0, asia: 0 }
  readonly #replicas = new Map<Site, VersionedRow>()
  #ballots = 0

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  storeAt(site: Site): MatchStore {
    const memory = this.#memory
    return {
      ...memory,
      read: async (table, key, level, deadline) => {
        if (table === 'matches' && level === 'local') return this.#replicas.get(site)
        if (table === 'matches') await within(deadline, 'reading', this.#prepare(site))
        return memory.read(table, key, level, deadline)
      },
      compareAndSet: (table, ...args) =>
        table === 'matches' ? this.#write(site, ...args) : memory.compareAndSet(table, ...args),
    }
  }

  async travel(from: Site, to: Site): Promise<void> {
    const oneWayMs = this.network.roundTripMs(from, to) / 2
    if (oneWayMs > 0) await this.#runtime.sleep(oneWayMs)
  }

  async #write(site: Site, key: string, expected: number | undefined, row: VersionedRow, deadline: Deadline) {
    while (!deadline.expired) {
      const ballot = await this.#prepare(site)
      if ((await this.#memory.read('matches', key, 'serial', deadline))?.version !== expected) return false

      if (await this.#send(site, ballot)) {
        const isApplied = await this.#memory.compareAndSet('matches', key, expected, row, deadline)
        if (isApplied) for (const to of SITES) void this.#replicate(site, to, row)
        return isApplied
      }
      await this.#backOff()
    }
    throw new OutcomeUnknownError('the write was preempted until its deadline')
  }

  async #prepare(site: Site): Promise<number> {
    for (;;) {
      const ballot = ++this.#ballots
      if (await this.#send(site, ballot)) return ballot
      await this.#backOff()
    }
  }

  /** Sends the ballot to every site. Returns true if the nearest majority has seen no higher one. */
  async #send(from: Site, ballot: number): Promise<boolean> {
    const votes = SITES.map(async (to) => {
      await this.travel(from, to)
      const highest = (this.#promised[to] = Math.max(this.#promised[to], ballot))
      await this.travel(to, from)
      return highest === ballot
    })
    const majority = votes.filter((_vote, index) => SITES[index] === from || SITES[index] === NEAREST[from])
    return (await Promise.all(majority)).every(Boolean)
  }

  async #replicate(from: Site, to: Site, row: VersionedRow): Promise<void> {
    await this.travel(from, to)
    if (row.version > (this.#replicas.get(to)?.version ?? 0)) this.#replicas.set(to, row)
  }

  #backOff(): Promise<void> {
    return this.#runtime.sleep(between(this.#runtime.random('paxos'), ...BACKOFF_MS))
  }
}
