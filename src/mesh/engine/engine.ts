import { BoundedMap } from '../../base/bounded-map.ts'
import { assert } from '../../base/errors.ts'
import type { RandomStream } from '../../base/rng.ts'
import { PhiAccrual } from '../membership/phi-accrual.ts'
import { SwimDetector } from '../membership/failure-detector.ts'
import { MAX_MEMBERS } from '../membership/member-table.ts'
import { Membership } from '../membership/membership.ts'
import { compareClaims } from '../membership/merge.ts'
import { sample } from '../membership/sample.ts'
import { hash32 } from '../wire/hash32.ts'
import { MeshState } from '../state/mesh-state.ts'
import type { Capacity } from '../state/options.ts'
import { decodeFrame, isUnknownFrame } from '../wire/frame.ts'
import type { Ack, Delta, DigestRow, Entry, MemberRow, Message, Piece, Ping } from '../wire/messages.ts'
import { type EngineConfig, MIN_FRAME_BYTES } from './config.ts'
import type { Command, Effect, EngineStatus, Input, MeshEngine, MeshEvent } from './port.ts'
import { AntiEntropy, PendingWants } from './anti-entropy.ts'
import { BroadcastHistory } from './broadcast-history.ts'
import { Confirmations } from './confirmations.ts'
import { Joining } from './joining.ts'
import { LimitedEvents } from './limited-events.ts'
import { Requests } from './requests.ts'
import { MembershipExecutor } from './membership-executor.ts'
import { Rumors } from './rumors.ts'
import { Outbox } from './deps.ts'
import { Writes } from './writes.ts'

/**
 * When a node restarts, its former peers contact it within this many probe intervals. They often do so before any seed
 * has responded.
 */
const DISCOVERY_INTERVALS = 5
/**
 * During a handover, the delay between a delta and the next ping. Pings go ahead of queued frames, so an immediate ping
 * would overtake the delta, and its ack would request the same entries again.
 */
const HANDOVER_GAP_MS = 2

interface Identity {
  readonly name: string
  readonly address: string
  /** The generation number must increase on every restart, and must be persisted before the node starts. */
  readonly generation: number
}

/**
 * A mesh node as a deterministic state machine. `step` takes the current time and an input, and returns effects for the
 * host to perform. The engine does no I/O and has no clock. This class routes each input to the component that handles
 * it.
 */
export class Engine implements MeshEngine<Command, MeshEvent> {
  readonly self: Identity
  readonly #config: EngineConfig
  readonly #random: RandomStream
  readonly #outbox = new Outbox()
  readonly #state: MeshState
  readonly #phi: PhiAccrual
  readonly #membership: Membership
  readonly #rumors: Rumors
  readonly #executor: MembershipExecutor
  readonly #antiEntropy: AntiEntropy
  readonly #joining: Joining
  readonly #history = new BroadcastHistory()
  readonly #requests: Requests
  readonly #limited: LimitedEvents
  readonly #writes: Writes
  readonly #confirmations: Confirmations
  /** The time of the follow-up exchange with each peer. A follow-up sends data that did not fit in one frame. */
  readonly #followUps = new Map<string, number>()
  readonly #pendingWants = new PendingWants()
  /** The peers that have not responded to a ping from `#pingSome`, and when to stop waiting for each. */
  readonly #awaitedAcks = new BoundedMap<string, number>(MAX_MEMBERS)
  /** Set by the first join. Members found before this time are assumed to have joined earlier than this node. */
  #joiningUntilMs: number | undefined
  #isHandingOver = false
  #leftMs = Number.POSITIVE_INFINITY
  #nowMs: number

  constructor(config: EngineConfig, self: Identity, random: RandomStream, nowMs: number) {
    assert(config.frameBytes >= MIN_FRAME_BYTES, `frameBytes must be at least ${MIN_FRAME_BYTES}`)
    this.self = self
    this.#config = config
    this.#random = random
    this.#nowMs = nowMs
    const outbox = this.#outbox
    this.#state = new MeshState(self.name, self.generation, config.state)
    this.#phi = new PhiAccrual({
      threshold: config.phiThreshold,
      firstIntervalMs: config.timing.probeIntervalMs,
    })
    const detector = config.detector === 'phi' ? this.#phi : new SwimDetector(this.#phi)
    const { timing, lifeguard } = config
    const row: MemberRow = { ...self, incarnation: 0, status: 'alive' }
    this.#membership = new Membership(row, { timing, lifeguard, random, detector }, nowMs)
    this.#state.setRow(row.name, row.generation, row.incarnation, row.status)
    const { table } = this.#membership
    const deps = { config, membership: this.#membership, state: this.#state, outbox, table, random }
    this.#rumors = new Rumors(deps)
    this.#confirmations = new Confirmations(deps)
    this.#executor = new MembershipExecutor({
      ...deps,
      rumors: this.#rumors,
      history: this.#history,
      confirmations: this.#confirmations,
    })
    this.#antiEntropy = new AntiEntropy(deps)
    this.#joining = new Joining({ ...deps, executor: this.#executor, rumors: this.#rumors })
    this.#requests = new Requests(deps)
    this.#limited = new LimitedEvents(deps)
    this.#writes = new Writes({ ...deps, rumors: this.#rumors }, nowMs)
  }

  step(nowMs: number, input: Input): Effect[] {
    this.#nowMs = nowMs
    this.#detectPause()
    this.#handleInput(input)
    this.#wake()
    this.#membership.expectWake(this.nextWakeMs())
    return this.#outbox.take()
  }

  nextWakeMs(): number {
    let next = Math.min(
      this.#membership.nextWakeMs,
      this.#rumors.nextWakeMs(),
      this.#joining.nextWakeMs(),
      this.#requests.nextWakeMs(),
      this.#writes.nextWakeMs(this.#nowMs),
      this.#state.nextSweepMs(),
      this.#leftMs,
    )
    for (const atMs of this.#followUps.values()) next = Math.min(next, atMs)
    return next
  }

  // --- reading

  members(): MemberRow[] {
    return [...this.#membership.table.members()].map(({ row }) => row)
  }

  /** Counts alive and suspect members, including this node. */
  liveCount(): number {
    return this.#membership.table.ring.length
  }

  get(owner: string, key: string): Entry | undefined {
    return this.#state.get(owner, key)
  }

  entries(owner: string, prefix?: string): Iterable<Entry> {
    return this.#state.entries(owner, prefix)
  }

  /** Returns the version up to which a live peer is known to have this node's changes. */
  confirmedVersion(): number {
    return this.#confirmations.version
  }

  freeCapacity(): Capacity {
    return this.#state.freeCapacity()
  }

  phi(name: string): number {
    return this.#phi.level(name, this.#nowMs)
  }

  roundTripMs(name: string): number | undefined {
    return this.#membership.roundTrips.get(name)?.smoothedMs
  }

  status(): EngineStatus {
    const { entries, bytes } = this.#state.size()
    return {
      entries,
      bytes,
      hash: this.#state.hash,
      localHealth: this.#membership.health.score,
      waitingWrites: this.#writes.waiting,
      updatesPerSecond: this.#writes.perSecond,
      overloads: this.#writes.overloads,
    }
  }

  // --- inputs

  #handleInput(input: Input): void {
    const nowMs = this.#nowMs
    switch (input.kind) {
      case 'wake':
        return
      case 'frame':
        return this.#receiveFrame(input.from, input.bytes)
      case 'unreachable': {
        const member = this.#membership.table.byAddress(input.address)
        if (member) this.#executor.perform(this.#membership.reportUnreachable(member.row.name, nowMs))
        return
      }
      case 'join':
        if (this.liveCount() === 1)
          this.#joiningUntilMs ??= nowMs + DISCOVERY_INTERVALS * this.#config.timing.probeIntervalMs
        return this.#joining.start(input.addresses, nowMs)
      case 'stop-joining':
        return this.#joining.stop(input.addresses)
      case 'set-routes':
        return this.#joining.setRoutes(input.addresses, nowMs)
      case 'set':
      case 'delete':
        return this.#writes.write(input, nowMs)
      case 'writes-rejected':
        return this.#writes.recordRejected(input.count, nowMs, input.detail)
      case 'broadcast': {
        const { id, name, bytes, ttl } = input
        if (ttl === undefined) return this.#writes.broadcast(id, name, bytes, nowMs)
        this.#limited.send(id, name, bytes, ttl, nowMs)
        return this.#outbox.event({ kind: 'broadcast-sent', id, version: 0 })
      }
      case 'request':
        return this.#requests.start(nowMs, input)
      case 'reply':
        return this.#requests.reply(input)
      case 'hand-over':
        this.#isHandingOver = true
        return this.#pingSome()
      case 'leave':
        this.#isHandingOver = false
        if (this.#leftMs !== Number.POSITIVE_INFINITY) return
        this.#executor.perform(this.#membership.leave(nowMs))
        this.#leftMs = nowMs + this.#config.leaveMs
    }
  }

  #receiveFrame(from: string, bytes: Uint8Array): void {
    const decoded = decodeFrame(bytes)
    if (!decoded.ok) {
      const { reason } = decoded
      if (isUnknownFrame(reason)) return this.#outbox.event({ kind: 'ignored', from, reason })
      this.#outbox.event({ kind: 'fault', from, reason })
      return this.#outbox.close(from, reason)
    }
    if (decoded.hasUnknownFields) this.#outbox.event({ kind: 'ignored', from, reason: 'unknown_fields' })
    const { message } = decoded
    this.#history.joining = this.#nowMs < (this.#joiningUntilMs ?? this.#nowMs)
    if (message.type === 'join') return this.#joining.receiveJoin(from, message, this.#nowMs)
    if (message.type === 'join-rejected') return this.#joining.receiveRejected(from, message, this.#nowMs)
    if (message.type === 'join-accepted') return this.#receiveAccepted(message)
    const sender = this.#membership.table.byAddress(from)?.row
    if (!sender) {
      const detail = 'the sender is not a member of this mesh'
      return this.#outbox.send(from, {
        type: 'join-rejected',
        code: 'unknown_member',
        knownGeneration: 0,
        detail,
        seedAddress: '',
      })
    }
    this.#recordContact(sender)
    this.#receiveMessage(sender, message)
  }

  #receiveAccepted(message: Message & { readonly type: 'join-accepted' }): void {
    this.#history.joining = true
    this.#joining.receiveAccepted(message, this.#nowMs)
    this.#history.joining = false
    this.#joiningUntilMs = this.#nowMs
    this.#followUps.set(message.row.name, this.#nowMs)
  }

  #recordContact(sender: MemberRow): void {
    const nowMs = this.#nowMs
    this.#membership.recordContact(sender.name, nowMs)
    this.#joining.confirmHolder(sender.name, nowMs)
  }

  #receiveMessage(
    sender: MemberRow,
    message: Exclude<Message, { readonly type: 'join' | 'join-accepted' | 'join-rejected' }>,
  ): void {
    const nowMs = this.#nowMs
    switch (message.type) {
      case 'ping':
        return this.#receivePing(sender, message)
      case 'ack':
        return this.#receiveAck(sender, message)
      case 'ping-request':
        return this.#executor.perform(
          this.#membership.receivePingRequest(sender.name, message.seq, message.target, nowMs),
        )
      case 'relay-ack':
        return this.#executor.perform(this.#membership.receiveRelayAck(sender.name, message, nowMs))
      case 'delta':
        return this.#receiveDelta(sender, message)
      case 'rumor':
        this.#applyUpdates(message.members, message.pieces, true)
        return this.#rumors.forward(message, sender.name)
      case 'limited-event':
        return this.#limited.receive(sender.name, message, nowMs)
      case 'request':
        return this.#requests.receiveRequest(sender.address, message)
      case 'reply':
        return this.#requests.receiveReply(message)
    }
  }

  #receivePing(sender: MemberRow, { seq, targetHash, hash, suspicion }: Ping): void {
    if (targetHash !== hash32(this.self.name)) return
    this.#executor.notifyIfDeparted(sender)
    if (suspicion?.name === this.self.name)
      this.#executor.perform(this.#membership.applyClaim(suspicion, this.#nowMs))
    const { incarnation } = this.#membership.table.self.row
    const localHash = this.#state.hash
    const isSame = localHash.low === hash.low && localHash.high === hash.high
    const digest = isSame ? undefined : this.#antiEntropy.digest(this.#nowMs)
    this.#outbox.send(sender.address, { type: 'ack', seq, incarnation, ...(digest && { digest }) }, true)
  }

  #receiveAck(sender: MemberRow, ack: Ack): void {
    const { seq, incarnation, digest } = ack
    const nowMs = this.#nowMs
    this.#confirmations.recordAck(sender, ack)
    if (this.#isHandingOver) this.#followUps.set(sender.name, nowMs + HANDOVER_GAP_MS)
    this.#awaitedAcks.delete(sender.name)
    this.#executor.perform(this.#membership.receiveAck(sender.name, seq, incarnation, nowMs))
    if (!digest) {
      this.#history.endUnknown()
      return this.#reportRound(sender, false)
    }
    this.#history.applyDigest(digest)
    for (const row of digest.rows) this.#applyDigestRow(row)
    const delta = this.#antiEntropy.respondToDigest(digest, nowMs)
    if (delta) {
      const wants = this.#pendingWants.add(delta.wants, nowMs, this.#requestTimeoutMs())
      if (wants.length + delta.members.length + delta.pieces.length > 0)
        this.#outbox.send(sender.address, { ...delta, wants })
      if (delta.more) this.#followUp(sender.name)
    }
    this.#reportRound(sender, true)
  }

  #applyDigestRow(row: DigestRow): void {
    if (row.name === this.self.name) this.#writes.observe(row)
    const current = this.#membership.table.get(row.name)?.row
    if (!current || current.generation !== row.generation || compareClaims(row, current) <= 0) return
    const { incarnation, status } = row
    this.#executor.perform(this.#membership.applyClaim({ ...current, incarnation, status }, this.#nowMs))
  }

  #receiveDelta(sender: MemberRow, { members, pieces, wants, more }: Delta): void {
    this.#applyUpdates(members, pieces, false)
    // A delta with no `wants` is a response to this node's own request, so it needs no reply.
    if (wants.length > 0) {
      const response = this.#antiEntropy.respondToWants(wants)
      if (response.members.length + response.pieces.length > 0) this.#outbox.send(sender.address, response)
    } else if (more) this.#followUp(sender.name)
  }

  #applyUpdates(members: readonly MemberRow[], pieces: readonly Piece[], isPushed: boolean): void {
    for (const row of members) this.#executor.perform(this.#membership.applyClaim(row, this.#nowMs))
    for (const piece of pieces) this.#applyPiece(piece, isPushed)
  }

  #applyPiece(piece: Piece, isPushed: boolean): void {
    const { owner } = piece
    this.#pendingWants.remove(owner)
    const historyTo = this.#history.historyTo(piece, isPushed)
    const { fresh, replaced } = this.#state.apply(this.#nowMs, piece, historyTo)
    this.#history.recordProgress(owner, this.#state.version(owner))
    if (replaced && replaced.length > 0)
      this.#outbox.event({ kind: 'dropped', owner, entries: replaced, why: 'restarted' })
    for (const entry of fresh) {
      if (entry.kind === 'event') {
        this.#outbox.event({ kind: 'broadcast', origin: owner, name: entry.key, bytes: entry.bytes })
      } else this.#outbox.event({ kind: 'entry', owner, entry })
    }
  }

  // --- time

  #detectPause(): void {
    for (const command of this.#membership.resume(this.#nowMs)) {
      if (command.kind === 'stalled') this.#joining.shift(command.byMs)
      this.#executor.perform([command])
    }
  }

  #wake(): void {
    const nowMs = this.#nowMs
    if (nowMs >= this.#membership.nextWakeMs) this.#executor.perform(this.#membership.wake(nowMs))
    if (nowMs >= this.#joining.nextWakeMs()) this.#joining.wake(nowMs)
    this.#requests.wake(nowMs)
    this.#writes.wake(nowMs)
    this.#sweep()
    for (const [name, atMs] of this.#followUps) {
      if (nowMs < atMs) continue
      this.#followUps.delete(name)
      this.#pingNow(name)
    }
    if (nowMs >= this.#leftMs) {
      this.#leftMs = Number.POSITIVE_INFINITY
      this.#outbox.event({ kind: 'left' })
    }
    // Push at the end of the step, so that all of the step's changes are sent in one batch.
    if (!this.#rumors.push(nowMs)) this.#pingSome()
  }

  /**
   * Pings random peers. Each ping prompts the peer to pull the changes that were too large to push.
   *
   * A peer gets one such ping at a time. Each of its acks gets a delta with everything that the ack's digest lacks, so
   * ten pings in flight during a burst of writes would send it the same burst ten times.
   */
  #pingSome(): void {
    for (const name of sample(this.#random, this.#membership.table.others(), this.#config.fanout)) {
      if (this.#nowMs < (this.#awaitedAcks.get(name) ?? this.#nowMs)) continue
      this.#awaitedAcks.set(name, this.#nowMs + this.#requestTimeoutMs())
      this.#pingNow(name)
    }
  }

  #pingNow(name: string): void {
    if (this.#membership.table.get(name)) this.#executor.perform(this.#membership.ping(name, this.#nowMs))
  }

  #followUp(name: string): void {
    if (!this.#followUps.has(name)) this.#followUps.set(name, this.#nowMs + this.#config.followUpMs)
  }

  /** Returns how long to wait for requested entries before requesting them from a different peer. */
  #requestTimeoutMs(): number {
    return 2 * this.#membership.ackTimeoutMs()
  }

  #sweep(): void {
    if (this.#nowMs < this.#state.nextSweepMs()) return
    for (const { owner, entries } of this.#state.sweep(this.#nowMs).dropped)
      this.#outbox.event({ kind: 'dropped', owner, entries, why: 'collected' })
  }

  #reportRound(peer: MemberRow, mismatch: boolean): void {
    const roundTripMs = this.roundTripMs(peer.name) ?? 0
    this.#outbox.event({ kind: 'round', peer: peer.name, roundTripMs, mismatch })
  }
}
