import type { MembershipCommand } from '../membership/membership.ts'
import type { MergeOutcome } from '../membership/merge.ts'
import { hash32 } from '../wire/hash32.ts'
import type { MemberRow, Message } from '../wire/messages.ts'
import type { BroadcastHistory } from './broadcast-history.ts'
import type { Confirmations } from './confirmations.ts'
import type { EngineDeps } from './deps.ts'
import type { Rumors } from './rumors.ts'

interface ExecutorDeps extends EngineDeps {
  readonly rumors: Rumors
  readonly history: BroadcastHistory
  readonly confirmations: Confirmations
}

/** Executes commands from `Membership` by sending frames, updating replicated state and emitting events. */
export class MembershipExecutor {
  readonly #deps: ExecutorDeps
  /** The highest generation of any other process that has used this node's name. */
  #displacedBy = 0

  constructor(deps: ExecutorDeps) {
    this.#deps = deps
  }

  /**
   * If this node has marked the sender as `dead` or `left`, notifies the sender so that it can refute that status. Call
   * this method only for pings. If the method ran for every frame, two nodes that consider each other dead would
   * exchange notifications forever.
   */
  notifyIfDeparted(sender: MemberRow): void {
    if (sender.status !== 'dead' && sender.status !== 'left') return
    const notice = { type: 'delta', members: [sender], pieces: [], wants: [], more: false } as const
    this.#deps.outbox.send(sender.address, notice)
  }

  perform(commands: readonly MembershipCommand[]): void {
    for (const command of commands) this.#performOne(command)
  }

  #performOne(command: MembershipCommand): void {
    const { outbox, rumors, membership } = this.#deps
    switch (command.kind) {
      case 'send-ping':
        return this.#ping(command.target, command.seq)
      case 'send-ping-request': {
        const { relay, seq, target } = command
        return this.#sendTo(relay, { type: 'ping-request', seq, target })
      }
      case 'send-relay-ack': {
        const { seq, target, reached, incarnation } = command
        return this.#sendTo(command.to, { type: 'relay-ack', seq, target, reached, incarnation })
      }
      case 'spread':
        return rumors.addMember(command.row)
      case 'changed':
        return this.#applyChange(command.outcome)
      case 'flapping': {
        const row = membership.table.get(command.name)?.row
        if (row) outbox.event({ kind: 'member', change: 'flapping', member: row })
        return
      }
      case 'forgotten':
        return this.#forget(command.row)
      case 'stalled':
        return outbox.event({ kind: 'stalled', ms: command.byMs })
    }
  }

  #sendTo(name: string, message: Message): void {
    const address = this.#deps.table.get(name)?.row.address
    if (address !== undefined) this.#deps.outbox.send(address, message, true)
  }

  #ping(target: string, seq: number): void {
    const { membership, state, confirmations } = this.#deps
    confirmations.recordPing(seq)
    const suspicion = membership.suspicionToSend(target)
    this.#sendTo(target, {
      type: 'ping',
      seq,
      targetHash: hash32(target),
      hash: state.hash,
      ...(suspicion && { suspicion }),
    })
  }

  /** Emits one event each time another node takes over this node's name. */
  reportDisplaced({ generation, address }: Pick<MemberRow, 'generation' | 'address'>): void {
    if (generation <= this.#displacedBy) return
    this.#displacedBy = generation
    this.#deps.outbox.event({ kind: 'displaced', generation, address })
  }

  #applyChange(outcome: MergeOutcome): void {
    const { outbox, state } = this.#deps
    if (outcome.kind === 'displaced') return this.reportDisplaced(outcome.row)
    if (outcome.kind === 'joined') this.#deps.history.addMember(outcome.row)
    if (!('row' in outcome)) return
    const { row } = outcome
    if (row.name !== state.self) this.#updateOwner(row)
    state.setRow(row.name, row.generation, row.incarnation, row.status)
    // Do not emit an event if the member had already departed, or if only its incarnation changed.
    if (outcome.kind === 'noted') return
    if (outcome.kind === 'updated' && row.address === outcome.before.address) return
    outbox.event({ kind: 'member', change: outcome.kind, member: row })
  }

  /** Creates an empty key space for a new or restarted member. */
  #updateOwner({ name, generation }: MemberRow): void {
    const { state, outbox } = this.#deps
    const { replaced } = state.addOwner(name, generation)
    if (replaced && replaced.length > 0)
      outbox.event({ kind: 'dropped', owner: name, entries: replaced, why: 'restarted' })
  }

  #forget(row: MemberRow): void {
    const { outbox, state } = this.#deps
    outbox.event({ kind: 'member', change: 'forgotten', member: row })
    const entries = state.forgetOwner(row.name)
    if (entries.length > 0) outbox.event({ kind: 'dropped', owner: row.name, entries, why: 'forgotten' })
  }
}
