import type { RandomStream } from '../../../base/rng.ts'
import type { Envelope } from '../protocol/messages.ts'

/** Everything that a node takes from its surroundings. So the same code runs as a process and in virtual time. */
export interface NodeHost {
  /** The machine's wall clock, in milliseconds since 1970. It may be wrong, and may step back. */
  nowMs(): number
  /** Calls `fire` after `ms`. Returns a function that cancels the timer. */
  after(ms: number, fire: () => void): () => void
  readonly random: RandomStream
  /** Never delivers within the same call. */
  send(message: Envelope): void
  /** Writes to the node's log, which is no part of the protocol. */
  log(line: string): void
}

export interface MaelstromNode {
  receive(message: Envelope): void
}

export type NodeProgram = (host: NodeHost) => MaelstromNode
