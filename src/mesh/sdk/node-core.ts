import { type SetTimer, runGuarded } from '../../base/runtime-port.ts'
import type { HybridClock } from '../crdt/hlc.ts'
import type { MeshEvent } from '../engine/port.ts'
import type { Engine } from '../engine/engine.ts'
import type { View } from '../shared/cell.ts'
import type { SharedChange } from '../shared/shared-values.ts'
import type { Entry, MemberRow } from '../wire/messages.ts'
import { NodeClosedError, NodeRebornError } from './errors.ts'
import { Joins } from './joins.ts'
import { Listeners, PrefixListeners } from './listeners.ts'
import { EngineRunner, newerGeneration, type RunnerEvents, type RunnerDeps } from './engine-runner.ts'
import { Broadcasts } from './broadcasts.ts'
import { Payload } from './messages.ts'
import { QueryHandlers, Queries } from './queries.ts'
import {
  decodeMetadata,
  encodeMetadata,
  type KeyChange,
  MEMBER_EVENTS,
  type MemberInfo,
  type Metadata,
  META_KEY,
  type NodeEvent,
  readableValue,
} from './node-event.ts'
import type { NodeOptions } from './node-options.ts'
import { SharedKeys } from './shared-keys.ts'

export interface NodeDeps extends Omit<RunnerDeps, 'name'> {
  readonly options: NodeOptions
  readonly wallMs: () => number
  readonly clock?: HybridClock
  readonly onUnreachable?: (address: string, reason: string) => void
}

/** The maximum number of times that a rejected node restarts with a higher generation. After that, the join fails. */
const MAX_RESTARTS = 5

type MeshEventOf<K extends MeshEvent['kind']> = Extract<MeshEvent, { readonly kind: K }>

/** Creates a node's components and dispatches engine events to them. */
export class NodeCore {
  readonly name: string
  readonly runner: EngineRunner
  readonly keys: SharedKeys
  readonly joins: Joins
  readonly broadcasts = new Broadcasts()
  readonly queries: Queries
  readonly handlers: QueryHandlers
  readonly listeners: Listeners<NodeEvent>
  readonly watches: PrefixListeners<KeyChange>
  readonly #onError: (error: unknown) => void
  readonly #onUnreachable: NodeDeps['onUnreachable']
  #metadata: Metadata
  #restarts = 0
  #closing: Promise<void> | undefined

  constructor({ options, wallMs, clock, onUnreachable, ...runner }: NodeDeps) {
    const { name, metadata = {}, types = [], onEvent, onError = warn } = options
    const arm: SetTimer = (ms, fire) =>
      runner.timers.arm(ms, () => runGuarded({ reportError: onError }, fire))
    this.name = name
    this.#metadata = metadata
    this.#onError = onError
    this.#onUnreachable = onUnreachable
    this.listeners = new Listeners(onError)
    this.watches = new PrefixListeners(onError)
    if (onEvent) this.listeners.add(onEvent)
    this.queries = new Queries(arm)
    this.handlers = new QueryHandlers(onError)
    this.runner = new EngineRunner({ ...runner, name }, this.#runnerEvents())
    this.joins = new Joins({
      arm,
      startJoining: (addresses) => this.runner.offer({ kind: 'join', addresses }),
      stopJoining: (addresses) => this.runner.offer({ kind: 'stop-joining', addresses }),
      isMember: (address) => this.runner.liveAddresses().includes(address),
    })
    this.keys = new SharedKeys({
      self: name,
      types,
      wallMs,
      ...(clock && { clock }),
      maxUnwritten: runner.config.maxWaitingWrites,
      arm,
      spaces: () => this.runner.engine,
      command: (command) => this.runner.offer(command),
      onChanges: (changes) => this.#reportChanges(changes),
      onUnreadable: (from, key) =>
        this.listeners.emit({ kind: 'ignored', from, reason: 'unreadable_value', key }),
    })
  }

  async start(): Promise<void> {
    await this.runner.start()
    if (Object.keys(this.#metadata).length > 0) this.#publishMetadata()
    this.keys.start()
  }

  describe(patch: Metadata): void {
    this.runner.checkOpen()
    const metadata = { ...this.#metadata, ...patch }
    encodeMetadata(metadata)
    this.#metadata = metadata
    this.#publishMetadata()
  }

  memberInfo(row: MemberRow): MemberInfo {
    const metadata = decodeMetadata(this.runner.engine.get(row.name, META_KEY))
    return { ...row, metadata, isSelf: row.name === this.name }
  }

  close(reason: string, leave: boolean): Promise<void> {
    this.#closing ??= this.#close(reason, leave)
    return this.#closing
  }

  async #close(reason: string, leave: boolean): Promise<void> {
    await this.runner.flushed()
    if (leave) await this.runner.leave()
    this.keys.stop()
    const stopped = this.runner.stop(reason)
    const error = new NodeClosedError(`the node "${this.name}" ${reason}`)
    this.joins.end(error)
    this.broadcasts.end(error)
    this.queries.end()
    await stopped
    this.listeners.emit({ kind: 'closed', reason })
  }

  #runnerEvents(): RunnerEvents {
    return {
      onEvent: (event) => this.#handle(event),
      onUnreachable: (address, reason) => {
        this.joins.unreachable(address, reason)
        this.#onUnreachable?.(address, reason)
      },
      onLinkFault: (from, reason) => this.listeners.emit({ kind: 'fault', from, reason }),
      onReborn: (old) => this.#onRestarted(old),
      onListenerError: this.#onError,
      onBroken: this.#onError,
      onRecoveryFailed: (error) => {
        this.#onError(error)
        void this.close('stopped after an internal error', false)
      },
    }
  }

  #handle(event: MeshEvent): void {
    this.keys.handle(event)
    switch (event.kind) {
      case 'member':
        return this.#member(event)
      case 'entry':
        return this.#entry(event)
      case 'broadcast': {
        const { origin: from, name, bytes } = event
        return this.listeners.emit({ kind: 'broadcast', from, name, payload: new Payload(bytes) })
      }
      case 'broadcast-sent':
        return this.broadcasts.sent(event.id, event.version)
      case 'request':
        return void this.#respond(event)
      case 'reply':
        return this.queries.addResponse(event.id, event.from, event.ok, event.bytes)
      case 'join-accepted':
        this.#restarts = 0
        return this.joins.accepted(event.address)
      case 'join-rejected':
        return this.#rejected(event)
      case 'displaced':
        return this.#displaced(event)
      case 'fault':
      case 'ignored':
      case 'overload':
      case 'stalled':
      case 'round':
        return this.listeners.emit(event)
    }
  }

  #member({ change, member }: MeshEventOf<'member'>): void {
    if (member.name === this.name) return
    this.listeners.emit({ kind: MEMBER_EVENTS[change], member: this.memberInfo(member) })
  }

  #entry({ owner, entry }: MeshEventOf<'entry'>): void {
    const { key, version, kind } = entry
    if (this.listeners.size > 0)
      this.listeners.emit({ kind: 'delta', owner, key, version, isDeletion: kind === 'tombstone' })
    if (key !== META_KEY) return
    const row = this.runner.engine.members().find(({ name }) => name === owner)
    if (row) this.listeners.emit({ kind: 'update', member: this.memberInfo(row) })
  }

  async #respond({ id, name, bytes, from, address }: MeshEventOf<'request'>): Promise<void> {
    if (!this.handlers.has(name))
      this.listeners.emit({ kind: 'ignored', from: address, reason: 'unknown_query' })
    const response = await this.handlers.run(name, bytes, from)
    this.runner.offer({ kind: 'reply', id, to: address, ...response })
  }

  #rejected(event: MeshEventOf<'join-rejected'>): void {
    const { address, code, detail, knownGeneration } = event
    if (this.#restartIfSuperseded(event, () => this.joins.rejected(address, 'generation_behind', detail)))
      return
    // Check whether another process took this node's name while this node was a member. If so, this node must stop. A
    // higher generation from a later restart does not help, because the node would stay isolated.
    const isReplaced = knownGeneration >= this.runner.engine.self.generation || this.#restarts > 0
    if (code === 'name_taken' && this.joins.size === 0 && isReplaced)
      return this.#stopDisplaced(knownGeneration)
    if (code !== 'unknown_member') this.joins.rejected(address, code, detail)
    this.listeners.emit({ kind: 'join-rejected', address, code, detail })
  }

  #displaced(event: MeshEventOf<'displaced'>): void {
    const stop = () => this.#stopDisplaced(event.generation, event.address)
    if (!this.#restartIfSuperseded(event, stop)) stop()
  }

  /**
   * Restarts the engine if the mesh has recorded a higher generation for this node. Returns true if a restart was
   * triggered.
   */
  #restartIfSuperseded(event: MeshEvent, onFailure: () => void): boolean {
    const known = newerGeneration(event, this.runner.address)
    if (known === undefined || this.#restarts >= MAX_RESTARTS) return false
    this.#restarts++
    this.runner.restart(known).catch((error: unknown) => {
      this.#onError(error)
      onFailure()
    })
    return true
  }

  /** Closes the node, because two processes with the same name would keep displacing each other. */
  #stopDisplaced(generation: number, address = ''): void {
    this.listeners.emit({ kind: 'displaced', generation, address })
    void this.close('was displaced by another process with the same name', false)
  }

  #onRestarted(old: Engine): void {
    const { generation } = this.runner.engine.self
    const localEntries: Entry[] = [...old.entries(this.name)]
    this.broadcasts.end(
      new NodeRebornError('the node restarted, so the broadcast may not have reached every member'),
    )
    for (const { name } of old.members()) if (name !== this.name) this.keys.memberDeparted(name)
    // Besides rejoining the mesh, this first command starts the new engine's timers.
    this.runner.offer({ kind: 'join', addresses: this.runner.liveAddresses(old) })
    this.joins.retryPending()
    this.keys.rewrite(localEntries.filter(({ key }) => key !== META_KEY))
    if (Object.keys(this.#metadata).length > 0) this.#publishMetadata()
    this.listeners.emit({ kind: 'reborn', generation })
  }

  #publishMetadata(): void {
    this.runner.offer({ kind: 'set', key: META_KEY, type: 0, bytes: encodeMetadata(this.#metadata) })
  }

  #reportChanges(changes: readonly SharedChange[]): void {
    for (const { key, before, after } of changes) {
      const change: KeyChange = {
        key,
        value: readView(after),
        before: readView(before),
        type: after?.type.name,
      }
      this.watches.emit(change)
      this.listeners.emit({ kind: 'change', ...change })
    }
  }
}

function readView(view: View | undefined): unknown {
  return view && readableValue(view.value)
}

function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : String(error))
}
