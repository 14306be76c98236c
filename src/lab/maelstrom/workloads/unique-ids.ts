import { integerBelow } from '../../../base/rng.ts'
import { HybridClock, msToNanos } from '../../../mesh/crdt/hlc.ts'
import { noFields, query } from '../node/call.ts'
import { nodeProgram } from '../node/program.ts'

const RADIX = 36
/** The range of the random number that each start of a node draws. */
const STARTS = 2 ** 32

/** Each node makes ids by itself, so partitions do not matter. */
export const uniqueIds = nodeProgram(({ host, self }) => {
  const ids = new IdGenerator(self, integerBelow(host.random, STARTS))
  return { generate: query(noFields, (_, call) => call.reply({ id: ids.next(host.nowMs()) })) }
})

/**
 * An id has three parts: the time of a hybrid clock, the node, and a random number drawn at its start. The time never repeats
 * while the node runs, even if the wall clock stands still or steps back. The node's name separates two nodes; the random
 * number separates two starts of one node, between which the clock may have stepped back.
 */
export class IdGenerator {
  readonly #suffix: string
  readonly #clock = new HybridClock()

  constructor(node: string, start: number) {
    this.#suffix = `${node}-${start.toString(RADIX)}`
  }

  next(nowMs: number): string {
    return `${this.#clock.now(msToNanos(nowMs)).toString(RADIX)}-${this.#suffix}`
  }
}
