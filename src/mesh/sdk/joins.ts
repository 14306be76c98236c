import { OverloadedError } from '../../base/errors.ts'
import type { SetTimer } from '../../base/runtime-port.ts'
import { MAX_SEEDS } from '../engine/joining.ts'
import { isAddress } from '../wire/strings.ts'
import { JoinError, type JoinFailureCode, type SeedFailure } from './errors.ts'

const DEFAULT_JOIN_TIMEOUT_MS = 10_000
/** How long to wait for the remaining seeds after one seed has accepted this node. */
export const SETTLE_MS = 1_000
export const MAX_OPEN_JOINS = 64

export interface JoinOptions {
  /** The join fails if no seed accepts this node within this time. */
  readonly timeoutMs?: number
  /** Retries indefinitely. The join fails only if every seed rejects this node. */
  readonly keepTrying?: boolean
  /**
   * Set to false to forget these seeds when the join ends. Use this if your program discovers its peers by itself, and
   * their addresses change.
   */
  readonly rememberSeeds?: boolean
}

export interface JoinDeps {
  readonly arm: SetTimer
  /** Instructs the engine to contact these seeds until they respond. */
  readonly startJoining: (addresses: readonly string[]) => void
  readonly stopJoining: (addresses: readonly string[]) => void
  /** Instructs the engine to retry these seeds whenever they are not live members. */
  readonly setRoutes: (addresses: readonly string[]) => void
  readonly isMember: (address: string) => boolean
}

type Seed =
  | { readonly kind: 'pending' | 'accepted' | 'self' }
  | { readonly kind: 'unreachable'; readonly reason: string }
  | { readonly kind: 'rejected'; readonly code: JoinFailureCode; readonly detail: string }

interface PendingJoin {
  readonly seeds: Map<string, Seed>
  readonly rememberSeeds: boolean
  disarm: () => void
  isSettling: boolean
  resolve(contacted: number): void
  reject(error: Error): void
}

/** Transport failures that retrying cannot fix. */
const PERMANENT_FAILURES: ReadonlyMap<string, string> = new Map<JoinFailureCode, string>([
  ['other_cluster', 'belongs to a different cluster'],
  ['wrong_cluster', 'belongs to a different cluster'],
  ['no_common_version', 'uses an incompatible protocol version'],
  ['address_taken', 'advertises the same address as this node; give each node a unique address'],
  ['wrong_network', "does not match this node's network type"],
  ['bad_address', 'is not a valid address; use host:port'],
  ['wrong_secret', 'uses a different cluster secret'],
  ['no_certificate', 'requires a client certificate'],
  ['foreign_certificate', "rejected this node's certificate, or presented a certificate from a different CA"],
])

/** Tracks pending `join` calls. The engine contacts the seeds, and this class records their responses. */
export class Joins {
  readonly #deps: JoinDeps
  readonly #open = new Set<PendingJoin>()
  /** The seeds of successful joins, most recent first. */
  #routes: readonly string[] = []

  constructor(deps: JoinDeps) {
    this.#deps = deps
  }

  get size(): number {
    return this.#open.size
  }

  join(addresses: readonly string[], selfAddress: string, options: JoinOptions): Promise<number> {
    const others = [...new Set(addresses)].filter((address) => address !== selfAddress)
    if (others.length > MAX_SEEDS)
      throw new RangeError(`too many seeds: got ${others.length}, but the limit is ${MAX_SEEDS}`)
    if (this.#open.size >= MAX_OPEN_JOINS)
      throw new OverloadedError(`${MAX_OPEN_JOINS} joins are already in flight; wait for one to finish`)
    // The only seed is this node itself, so there is nothing to join.
    if (others.length === 0) return Promise.resolve(0)
    const { promise, resolve, reject } = Promise.withResolvers<number>()
    const { timeoutMs = DEFAULT_JOIN_TIMEOUT_MS, keepTrying = false, rememberSeeds = true } = options
    const seeds = new Map(others.map((address): [string, Seed] => [address, { kind: 'pending' }]))
    const open: PendingJoin = { seeds, rememberSeeds, disarm: () => {}, isSettling: false, resolve, reject }
    if (!keepTrying) open.disarm = this.#deps.arm(timeoutMs, () => this.#fail(open))
    this.#open.add(open)
    // Skip malformed addresses, because the engine cannot encode them in a frame.
    this.#deps.startJoining(others.filter(isAddress))
    for (const address of others) if (!isAddress(address)) this.unreachable(address, 'bad_address')
    return promise
  }

  /** Restores the routes and contacts the pending seeds again after the engine has restarted. */
  resume(): void {
    if (this.#routes.length > 0) this.#deps.setRoutes(this.#routes)
    for (const { seeds } of this.#open) {
      const waiting = [...seeds].filter(([, seed]) => isWaiting(seed))
      for (const [address] of waiting) seeds.set(address, { kind: 'pending' })
      this.#deps.startJoining(waiting.map(([address]) => address))
    }
  }

  accepted(address: string): void {
    this.#updateSeed(address, { kind: 'accepted' })
    // The engine now stops contacting every seed that is a member, including the seeds of other joins.
    for (const { seeds } of this.#open)
      for (const [seed, state] of seeds)
        if (isWaiting(state) && this.#deps.isMember(seed)) this.#updateSeed(seed, { kind: 'accepted' })
  }

  rejected(address: string, code: JoinFailureCode, detail: string): void {
    this.#updateSeed(address, { kind: 'rejected', code, detail: `rejected the join (${code}): ${detail}` })
  }

  /** Records a connection failure. Only a seed's first failure is kept, because it is the root cause. */
  unreachable(address: string, reason: string): void {
    const permanent = PERMANENT_FAILURES.get(reason)
    if (reason === 'own_address') this.#recordSelf(address)
    else if (permanent)
      this.#updateSeed(address, { kind: 'rejected', code: reason as JoinFailureCode, detail: permanent })
    else this.#updateSeed(address, { kind: 'unreachable', reason })
  }

  end(error: Error): void {
    for (const open of this.#open) this.#close(open, () => open.reject(error))
  }

  #recordSelf(address: string): void {
    this.#updateSeed(address, { kind: 'self' })
    // The join may have succeeded before the transport found out where this address leads.
    if (this.#routes.includes(address)) this.#setRoutes(this.#routes.filter((route) => route !== address))
  }

  #setRoutes(routes: readonly string[]): void {
    this.#routes = routes
    this.#deps.setRoutes(routes)
  }

  #updateSeed(address: string, seed: Seed): void {
    for (const open of this.#open) {
      const current = open.seeds.get(address)
      if (
        !current ||
        current.kind === 'accepted' ||
        (seed.kind === 'unreachable' && current.kind !== 'pending')
      )
        continue
      open.seeds.set(address, seed)
      this.#evaluate(open)
    }
  }

  #evaluate(open: PendingJoin): void {
    const seeds = [...open.seeds]
    const hasPending = seeds.some(
      ([address, { kind }]) => kind === 'pending' && !this.#deps.isMember(address),
    )
    const isAccepted = seeds.some(([, { kind }]) => kind === 'accepted')
    if (isAccepted) return hasPending ? this.#settle(open) : this.#succeed(open)
    if (seeds.every(([, { kind }]) => kind === 'self')) return this.#succeed(open)
    if (seeds.every(([, { kind }]) => kind === 'rejected' || kind === 'self')) this.#fail(open)
  }

  #settle(open: PendingJoin): void {
    if (open.isSettling) return
    open.isSettling = true
    open.disarm()
    open.disarm = this.#deps.arm(SETTLE_MS, () => this.#succeed(open))
  }

  /**
   * Resolves with the number of seeds that accepted the join. A seed that has not responded also counts if it is a
   * member of the same mesh.
   */
  #succeed(open: PendingJoin): void {
    const contacted = [...open.seeds].filter(
      ([address, { kind }]) => kind === 'accepted' || (kind !== 'rejected' && this.#deps.isMember(address)),
    )
    this.#close(open, () => open.resolve(contacted.length))
    if (!open.rememberSeeds) return
    const others = [...open.seeds].filter(([, { kind }]) => kind !== 'self').map(([address]) => address)
    this.#setRoutes([...new Set([...others.filter(isAddress), ...this.#routes])].slice(0, MAX_SEEDS))
  }

  #fail(open: PendingJoin): void {
    this.#close(open, () => open.reject(new JoinError([...open.seeds].flatMap(toSeedFailure))))
  }

  #close(open: PendingJoin, settle: () => void): void {
    if (!this.#open.delete(open)) return
    open.disarm()
    settle()
    // Keep contacting any seeds that another pending join still needs.
    const others = [...this.#open]
    const unused = [...open.seeds.keys()].filter((address) => !others.some(({ seeds }) => seeds.has(address)))
    this.#deps.stopJoining(unused)
  }
}

function isWaiting({ kind }: Seed): boolean {
  return kind === 'pending' || kind === 'unreachable'
}

function toSeedFailure([address, seed]: [string, Seed]): SeedFailure[] {
  switch (seed.kind) {
    case 'rejected':
      return [{ address, code: seed.code, detail: seed.detail }]
    case 'unreachable':
      return [{ address, code: 'no_seed_responded', detail: `could not be reached (${seed.reason})` }]
    case 'pending':
      return [{ address, code: 'no_seed_responded', detail: 'did not respond in time' }]
    default:
      return []
  }
}
