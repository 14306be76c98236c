import { fnv1a } from '../../../../src/base/rng.ts'
import type { MeshRule } from '../../../../src/lab/simulator/cluster/checks.ts'
import type { Engine } from '../../../../src/mesh/engine/engine.ts'
import type { Effect, Input } from '../../../../src/mesh/engine/port.ts'
import { decodeFrame, encodeFrame } from '../../../../src/mesh/wire/frame.ts'
import {
  type DigestHash,
  type Entry,
  type MemberRow,
  type Message,
  NEWEST_VERSION,
  type Piece,
} from '../../../../src/mesh/wire/messages.ts'
import type { EngineSabotage } from './sabotaged-mesh.ts'

export interface EngineBug {
  readonly name: string
  /** The rule that the bug breaks. No other violation counts as detecting the bug. */
  readonly rule: MeshRule
  readonly plant: () => EngineSabotage
}

interface Rewrite {
  /** Rewrites an incoming message. Return undefined to drop it. */
  readonly read?: (message: Message, engine: Engine) => Message | undefined
  /** Rewrites an outgoing message. */
  readonly write?: (message: Message, engine: Engine) => Message
}

/** Imitates a bug by changing the messages that the engine receives and sends. */
function onMessages({ read, write }: Rewrite): EngineSabotage {
  const step = (engine: Engine): Engine['step'] => {
    const realStep = engine.step.bind(engine)
    return (nowMs, input) => {
      const taken = read && input.kind === 'frame' ? rewriteInput(input, read, engine) : input
      const effects = taken ? realStep(nowMs, taken) : []
      return write ? effects.map((effect) => rewriteEffect(effect, write, engine)) : effects
    }
  }
  return { step }
}

function rewriteInput(
  input: Extract<Input, { kind: 'frame' }>,
  read: (message: Message, engine: Engine) => Message | undefined,
  engine: Engine,
): Input | undefined {
  const decoded = decodeFrame(input.bytes)
  if (!decoded.ok) return input
  const message = read(decoded.message, engine)
  if (message === decoded.message) return input
  return message && { ...input, bytes: encodeFrame(message, NEWEST_VERSION) }
}

function rewriteEffect(
  effect: Effect,
  write: (message: Message, engine: Engine) => Message,
  engine: Engine,
): Effect {
  if (effect.kind !== 'send') return effect
  const decoded = decodeFrame(effect.bytes)
  if (!decoded.ok) return effect
  const message = write(decoded.message, engine)
  return message === decoded.message ? effect : { ...effect, bytes: encodeFrame(message, NEWEST_VERSION) }
}

function withPieces(message: Message, change: (piece: Piece) => Piece): Message {
  if (message.type !== 'delta' && message.type !== 'rumor') return message
  return message.pieces.length === 0 ? message : { ...message, pieces: message.pieces.map(change) }
}

function withEntries(
  message: Message,
  keep: (entry: Entry, index: number, all: readonly Entry[]) => boolean,
): Message {
  return withPieces(message, (piece) => ({ ...piece, entries: piece.entries.filter(keep) }))
}

const isDeadOrLeft = ({ status }: { readonly status: MemberRow['status'] }) =>
  status === 'dead' || status === 'left'

/** The mesh simulation must detect every one of these bugs. */
export const PLANTED_ENGINE_BUGS: readonly EngineBug[] = [
  {
    name: 'a node does not refute suspicions',
    rule: 'every node sees exactly the live members',
    plant: () => onMessages({ read: withoutSelfAccusation }),
  },
  {
    name: 'a delta has a gap',
    rule: "every node has each owner's keys",
    plant: () =>
      onMessages({
        write: (message) =>
          message.type === 'delta'
            ? withEntries(message, (_, index, { length }) => length < 3 || index !== 1)
            : message,
      }),
  },
  {
    name: 'a delta omits tombstones',
    rule: "every node has each owner's keys",
    plant: () =>
      onMessages({
        write: (message) =>
          message.type === 'delta' ? withEntries(message, ({ kind }) => kind !== 'tombstone') : message,
      }),
  },
  {
    name: 'the digest hash ignores key changes',
    rule: "every node has each owner's keys",
    plant: () =>
      onMessages({
        write: (message, engine) =>
          message.type === 'ping' ? { ...message, hash: hashOfNames(engine) } : message,
        read: (message, engine) => {
          if (message.type !== 'ping') return message
          const stale = hashOfNames(engine)
          const hashesMatch = message.hash.low === stale.low && message.hash.high === stale.high
          return hashesMatch ? { ...message, hash: engine.status().hash } : message
        },
      }),
  },
  {
    name: 'gossip omits dead and departed members',
    rule: 'every node sees exactly the live members',
    plant: () =>
      onMessages({
        write: (message) =>
          message.type === 'ack' && message.digest
            ? {
                ...message,
                digest: { ...message.digest, rows: message.digest.rows.filter((row) => !isDeadOrLeft(row)) },
              }
            : message,
        read: (message) =>
          message.type === 'delta' || message.type === 'rumor'
            ? { ...message, members: message.members.filter((row) => !isDeadOrLeft(row)) }
            : message,
      }),
  },
  {
    name: 'an indirect probe always reports success',
    rule: 'every node sees exactly the live members',
    plant: () =>
      onMessages({
        write: (message, engine) => {
          if (message.type !== 'relay-ack' || message.reached) return message
          const member = engine.members().find(({ name }) => name === message.target)
          return { ...message, reached: true, incarnation: (member?.incarnation ?? 0) + 1 }
        },
      }),
  },
  {
    name: 'a refutation does not increment the incarnation',
    rule: 'every node sees exactly the live members',
    plant: () => onMessages({ write: withoutIncarnation }),
  },
  {
    name: 'a restart reuses its generation',
    rule: "every node has each owner's keys",
    plant: () => ({ generation: (before) => before }),
  },
  {
    name: 'the write queue is unbounded',
    rule: 'queues stay within their limits',
    plant: () => ({ config: (config) => ({ ...config, maxWaitingWrites: Number.POSITIVE_INFINITY }) }),
  },
]

/** Makes the node always report its own incarnation number as 0. */
function withoutIncarnation(message: Message, { self }: Engine): Message {
  const first = <T extends { readonly name: string; readonly incarnation: number }>(row: T): T =>
    row.name === self.name ? { ...row, incarnation: 0 } : row
  switch (message.type) {
    case 'ack': {
      const { digest } = message
      const plain = { ...message, incarnation: 0 }
      return digest ? { ...plain, digest: { ...digest, rows: digest.rows.map(first) } } : plain
    }
    case 'delta':
    case 'rumor':
      return { ...message, members: message.members.map(first) }
    default:
      return message
  }
}

/** Filters a message so that the node never learns that it is suspected or has been declared dead. */
function withoutSelfAccusation(message: Message, { self }: Engine): Message {
  const isAboutSelf = ({ name, status }: Pick<MemberRow, 'name' | 'status'>) =>
    name === self.name && status !== 'alive'
  switch (message.type) {
    case 'ping': {
      const { suspicion: _, ...plain } = message
      return message.suspicion ? plain : message
    }
    case 'delta':
    case 'rumor':
      return message.members.some(isAboutSelf)
        ? { ...message, members: message.members.filter((row) => !isAboutSelf(row)) }
        : message
    case 'join-accepted':
      return { ...message, members: message.members.filter((row) => !isAboutSelf(row)) }
    case 'ack':
      return message.digest
        ? {
            ...message,
            digest: { ...message.digest, rows: message.digest.rows.filter((row) => !isAboutSelf(row)) },
          }
        : message
    default:
      return message
  }
}

/** Computes a digest hash that ignores changes to keys. */
function hashOfNames(engine: Engine): DigestHash {
  const names = engine
    .members()
    .filter((row) => !isDeadOrLeft(row))
    .map(({ name, generation }) => `${name}/${generation}`)
    .sort()
    .join(' ')
  return { low: fnv1a(names), high: fnv1a(names, 1) }
}
