import { canonical, type Json } from '../../../../base/exact-json.ts'
import type { History, Operation } from '../history.ts'

export type OffsetsByKey = Readonly<Record<string, number>>
export type Pair = readonly [offset: number, message: Json]
export type PairsByKey = Readonly<Record<string, readonly Pair[]>>

export interface SentMessage {
  readonly key: string
  readonly msg: Json
}

/** The operation's value maps each key to the poll's starting offset. */
export type PollOperation = Operation<'poll', OffsetsByKey, { readonly msgs: PairsByKey }>

export type KafkaOperation =
  | Operation<'send', SentMessage, { readonly offset: number }>
  | PollOperation
  | Operation<'assign', readonly string[], OffsetsByKey>
  | Operation<'crash', null, null>

export interface Send extends SentMessage {
  readonly operation: KafkaOperation
  /** Set only if the send was acknowledged. */
  readonly offset: number | undefined
}

/** Returns the messages that a successful operation polled, grouped by key. */
export function extractPolls(
  operation: KafkaOperation,
): readonly (readonly [key: string, pairs: readonly Pair[]])[] {
  if (operation.outcome !== 'ok' || operation.f !== 'poll') return []
  return Object.entries(operation.result?.msgs ?? {})
}

/** Everything that clients observed about one key's log. Messages are identified by their canonical JSON. */
export class KeyLog {
  readonly key: string
  readonly messagesAt = new Map<number, Map<string, Json>>()
  readonly offsetsByMessage = new Map<string, Set<number>>()
  readonly sends: Send[] = []
  readonly sendByMessage = new Map<string, Send>()
  /** For each message, the completion time of the first poll that returned it. */
  readonly polledAt = new Map<string, { readonly order: number; readonly ms: number }>()
  highestPolled = -1
  #positions: ReadonlyMap<number, number> | undefined

  constructor(key: string) {
    this.key = key
  }

  addSend(send: Send): void {
    this.sends.push(send)
    this.sendByMessage.set(canonical(send.msg), send)
    if (send.offset !== undefined) this.#record(send.offset, send.msg)
  }

  addPolled([offset, message]: Pair, { completedOrder, completedMs }: KafkaOperation): void {
    this.#record(offset, message)
    this.highestPolled = Math.max(this.highestPolled, offset)
    const id = canonical(message)
    const before = this.polledAt.get(id)
    if (!before || completedOrder < before.order)
      this.polledAt.set(id, { order: completedOrder, ms: completedMs })
  }

  #record(offset: number, message: Json): void {
    const id = canonical(message)
    this.messagesAt.set(offset, (this.messagesAt.get(offset) ?? new Map()).set(id, message))
    this.offsetsByMessage.set(id, (this.offsetsByMessage.get(id) ?? new Set()).add(offset))
  }

  /**
   * Returns the number of messages between two offsets. The result can differ from `to - from`, because offsets may
   * have gaps.
   */
  distance(from: number, to: number): number {
    this.#positions ??= new Map(
      [...this.messagesAt.keys()].sort((a, b) => a - b).map((offset, index) => [offset, index]),
    )
    return (this.#positions.get(to) ?? 0) - (this.#positions.get(from) ?? 0)
  }
}

export function logsByKey(history: History<KafkaOperation>): Map<string, KeyLog> {
  const logs = new Map<string, KeyLog>()
  const getLog = (key: string) => {
    const log = logs.get(key) ?? new KeyLog(key)
    logs.set(key, log)
    return log
  }
  for (const operation of history) {
    if (operation.f === 'send')
      getLog(operation.value.key).addSend({ ...operation.value, operation, offset: operation.result?.offset })
    for (const [key, pairs] of extractPolls(operation)) {
      const log = getLog(key)
      for (const pair of pairs) log.addPolled(pair, operation)
    }
  }
  return logs
}
