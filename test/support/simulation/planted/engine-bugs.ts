import type { MeshRule } from '#src/lab/simulator/cluster/checks.ts'
import type { Engine } from '#src/mesh/engine/engine.ts'
import type { Effect, Input, MeshEvent } from '#src/mesh/engine/port.ts'
import { decodeFrame, encodeFrame } from '#src/mesh/wire/frame.ts'
import { type MemberRow, type Message, NEWEST_VERSION } from '#src/mesh/wire/messages.ts'
import type { EngineSabotage } from './sabotaged-mesh.ts'

export interface EngineBug {
  readonly name: string
  /** The rule that the bug breaks. No other violation counts as detecting the bug. */
  readonly rule: MeshRule
  /** True if CI searches for the bug, so nearly every seed must expose it. */
  readonly runsInCi?: true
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

function ignoreInputs(kind: Input['kind']): EngineSabotage {
  const step = (engine: Engine): Engine['step'] => {
    const realStep = engine.step.bind(engine)
    return (nowMs, input) => (input.kind === kind ? [] : realStep(nowMs, input))
  }
  return { step }
}

function repeatEvents(kind: MeshEvent['kind']): EngineSabotage {
  const step = (engine: Engine): Engine['step'] => {
    const realStep = engine.step.bind(engine)
    return (nowMs, input) =>
      realStep(nowMs, input).flatMap((effect) =>
        effect.kind === 'event' && effect.event.kind === kind ? [effect, effect] : effect,
      )
  }
  return { step }
}

/** The mesh simulation must detect every one of these bugs. */
export const PLANTED_ENGINE_BUGS: readonly EngineBug[] = [
  {
    name: 'a node does not refute suspicions',
    rule: 'every node sees exactly the live members',
    runsInCi: true,
    plant: () => onMessages({ read: withoutSelfAccusation }),
  },
  {
    name: 'a node does not retry its routes',
    rule: 'every node sees exactly the live members',
    plant: () => ignoreInputs('set-routes'),
  },
  {
    name: 'a delta has a gap',
    rule: "every node has each owner's keys",
    plant: () => onMessages({ write: withGap }),
  },
  {
    name: 'every update of a key is reported twice',
    rule: 'values never regress',
    runsInCi: true,
    plant: () => repeatEvents('entry'),
  },
  {
    name: 'every broadcast is delivered twice',
    rule: 'no broadcast is delivered twice',
    runsInCi: true,
    plant: () => repeatEvents('broadcast'),
  },
  {
    name: 'the write queue is unbounded',
    rule: 'queues stay within their limits',
    plant: () => ({ config: (config) => ({ ...config, maxWaitingWrites: Number.POSITIVE_INFINITY }) }),
  },
]

/** Omits the second entry of a delta, unless it is also the last. */
function withGap(message: Message): Message {
  if (message.type !== 'delta') return message

  const pieces = message.pieces.map((piece) =>
    piece.entries.length < 3 ? piece : { ...piece, entries: piece.entries.toSpliced(1, 1) },
  )
  return { ...message, pieces }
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
