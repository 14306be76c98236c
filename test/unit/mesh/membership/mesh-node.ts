import { fnv1a, type RandomStream } from '#src/base/rng.ts'
import { arcMembers, split, wholeRing, type Child, type RingNode } from '#src/mesh/broadcast/spread.ts'
import { isLive } from '#src/mesh/membership/member-table.ts'
import { Membership, type MembershipCommand } from '#src/mesh/membership/membership.ts'
import { compareClaims, type MergeOutcome } from '#src/mesh/membership/merge.ts'
import { sample } from '#src/mesh/membership/sample.ts'
import type { MembershipOptions } from '#src/mesh/membership/membership.ts'
import type { MemberRow } from '#src/mesh/wire/messages.ts'

export type MeshFrame =
  | { kind: 'ping'; seq: number; hash: number; suspicion: MemberRow | undefined }
  | { kind: 'ack'; seq: number; incarnation: number; digest: MemberRow[] | undefined }
  | { kind: 'ping-request'; seq: number; target: string }
  | { kind: 'relay-ack'; seq: number; target: string; reached: boolean; incarnation: number }
  | { kind: 'rows'; rows: MemberRow[] }
  | { kind: 'rumor'; row: MemberRow; arcEnd: number; spread: boolean }

const FANOUT = 4

/** A minimal node for testing membership. It implements only enough gossip to exchange member rows. */
export class MeshNode {
  readonly name: string
  readonly membership: Membership
  readonly #send: (to: string, frame: MeshFrame) => void
  readonly #onChange: (outcome: MergeOutcome) => void
  readonly #random: RandomStream
  #hash: number | undefined

  constructor(
    self: MemberRow,
    options: MembershipOptions,
    nowMs: number,
    send: (to: string, frame: MeshFrame) => void,
    onChange: (outcome: MergeOutcome) => void,
  ) {
    this.name = self.name
    this.membership = new Membership(self, options, nowMs)
    this.#random = options.random
    this.#send = send
    this.#onChange = onChange
  }

  wake(nowMs: number): void {
    this.#do(this.membership.resume(nowMs))
    this.#do(this.membership.wake(nowMs))
  }

  claim(row: MemberRow, nowMs: number): void {
    this.#do(this.membership.applyClaim(row, nowMs))
  }

  do(commands: readonly MembershipCommand[]): void {
    this.#do(commands)
  }

  receive(from: string, frame: MeshFrame, nowMs: number): void {
    const { membership } = this
    this.#do(membership.resume(nowMs))
    membership.recordContact(from, nowMs)
    const sender = membership.table.get(from)?.row
    if (sender && !isLive(sender.status) && frame.kind !== 'rows')
      this.#send(from, { kind: 'rows', rows: [sender] })
    switch (frame.kind) {
      case 'ping': {
        if (frame.suspicion) this.claim(frame.suspicion, nowMs)
        const { incarnation } = membership.table.self.row
        const digest = frame.hash === this.#hashNow() ? undefined : this.#liveRows()
        this.#send(from, { kind: 'ack', seq: frame.seq, incarnation, digest })
        return
      }
      case 'ack':
        this.#do(membership.receiveAck(from, frame.seq, frame.incarnation, nowMs))
        if (frame.digest) this.#reconcile(from, frame.digest, nowMs)
        return
      case 'ping-request':
        this.#do(membership.receivePingRequest(from, frame.seq, frame.target, nowMs))
        return
      case 'relay-ack':
        this.#do(membership.receiveRelayAck(from, frame, nowMs))
        return
      case 'rows':
        for (const row of frame.rows) this.claim(row, nowMs)
        return
      case 'rumor':
        this.#spread(frame, from)
        this.claim(frame.row, nowMs)
    }
  }

  /** Merges the digest's rows and replies with any rows for which this node has newer information. */
  #reconcile(from: string, digest: readonly MemberRow[], nowMs: number): void {
    for (const row of digest) this.claim(row, nowMs)
    const theirs = new Map(digest.map((row) => [row.name, row]))
    const better = [...this.membership.table.members()].flatMap(({ row }) => {
      const their = theirs.get(row.name)
      return (their ? compareClaims(row, their) > 0 : isLive(row.status)) ? [row] : []
    })
    if (better.length > 0) this.#send(from, { kind: 'rows', rows: better })
  }

  #do(commands: readonly MembershipCommand[]): void {
    for (const command of commands) this.#execute(command)
  }

  #execute(command: MembershipCommand): void {
    switch (command.kind) {
      case 'send-ping': {
        const suspicion = this.membership.suspicionToSend(command.target)
        this.#send(command.target, { kind: 'ping', seq: command.seq, hash: this.#hashNow(), suspicion })
        return
      }
      case 'send-ping-request':
        this.#send(command.relay, { kind: 'ping-request', seq: command.seq, target: command.target })
        return
      case 'send-relay-ack': {
        const { seq, target, reached, incarnation } = command
        this.#send(command.to, { kind: 'relay-ack', seq, target, reached, incarnation })
        return
      }
      case 'changed':
        this.#hash = undefined
        this.#onChange(command.outcome)
        return
      case 'spread':
        this.#originate(command.row)
        return
      default:
    }
  }

  #originate(row: MemberRow): void {
    const { ring, self } = this.membership.table
    this.#pass(row, split(wholeRing(ring, self.place), FANOUT, this.#suspect), self.place)
  }

  #spread(frame: Extract<MeshFrame, { kind: 'rumor' }>, from: string): void {
    if (!frame.spread) return
    const { ring, self } = this.membership.table
    const members = arcMembers(ring, self.place, frame.arcEnd, from)
    this.#pass(frame.row, split(members, FANOUT, this.#suspect), self.place)
  }

  #pass(row: MemberRow, children: readonly Child[], self: RingNode): void {
    for (const child of children) this.#send(child.name, { kind: 'rumor', row, ...child })
    const taken = new Set([self.name, ...children.map(({ name }) => name)])
    const rest = this.membership.table.others().filter((name) => !taken.has(name))
    for (const name of sample(this.#random, rest, 1))
      this.#send(name, { kind: 'rumor', row, arcEnd: 0, spread: false })
  }

  readonly #suspect = (name: string) => this.membership.table.get(name)?.row.status === 'suspect'

  #liveRows(): MemberRow[] {
    return this.membership.table.ring.flatMap(({ name }) => this.membership.table.get(name)?.row ?? [])
  }

  #hashNow(): number {
    this.#hash ??= this.#liveRows().reduce(
      (hash, row) => fnv1a(`${row.name} ${row.generation} ${row.incarnation} ${row.status}`, hash),
      0,
    )
    return this.#hash
  }
}
