import { assertNever } from '../../../base/errors.ts'
import { SeededRandom, thresholdFor } from '../../../base/rng.ts'
import { ANNOUNCE, REQUEST, EXCHANGE, KNEW } from './in-flight.ts'
import type { Sender } from './sender.ts'
import type { EpidemicSettings } from './settings.ts'

/** The hooks that a strategy can implement. The default hooks do nothing. */
const PASSIVE = {
  /** Called when a node first receives a broadcast. At the origin, `from` is the node itself. */
  onNew(_node: number, _from: number, _broadcast: number): void {},
  /** Whether nodes also send periodically. */
  hasRounds: false,
  /** Called once per tick, before any node runs its round. */
  beginRounds(_tick: number): void {},
  /** Runs a live node's periodic round. */
  round(_node: number): void {},
  /**
   * Returns true if the strategy has nothing more to send. Rounds are then skipped until a node receives a new
   * broadcast.
   */
  isQuiet: (_tick: number): boolean => true,
  /** Whether to call `onDuplicate`. Duplicates are frequent, so most strategies disable the call for speed. */
  needsDuplicates: false,
  /**
   * Called when a node receives a duplicate push. A push is a duplicate if the node had the broadcast before this tick.
   */
  onDuplicate(_node: number, _from: number, _broadcast: number): void {},
  /** Called when a node learns from a peer's response that the peer already had the broadcast. */
  onKnown(_node: number, _broadcast: number): void {},
  /** Called when a node stops and loses its state. */
  onDown(_node: number): void {},
}

export type Behavior = Readonly<typeof PASSIVE>

export function createBehavior(settings: EpidemicSettings, sender: Sender, intervalTicks: number): Behavior {
  const { strategy, fanout, nodes, origins } = settings
  const getOrigin = (broadcast: number) => origins[broadcast % origins.length] ?? 0
  switch (strategy) {
    case 'push':
      return new Push(sender, settings, intervalTicks)
    case 'pull':
      return periodic((node) => sender.sendDigest(REQUEST, node, fanout))
    case 'push-pull':
      return periodic((node) => sender.sendDigest(EXCHANGE, node, fanout))
    case 'anti-entropy':
      return PASSIVE
    case 'rumor':
      return new RumorMongering(sender, settings, intervalTicks)
    case 'infect-and-die':
    case 'relay-once':
      return {
        ...PASSIVE,
        onNew: (node, from, broadcast) => void sender.pushToSome(node, from, fanout, broadcast),
      }
    case 'broadcast':
      return {
        ...PASSIVE,
        onNew: (node, from, broadcast) => {
          if (node === from) sender.pushToAll(node, from, broadcast)
        },
      }
    case 'flood':
      return { ...PASSIVE, onNew: (node, from, broadcast) => sender.pushToAll(node, from, broadcast) }
    case 'chain':
      return {
        ...PASSIVE,
        onNew: (node, _from, broadcast) => {
          const next = (node + 1) % nodes
          if (next !== getOrigin(broadcast)) sender.pushTo(node, next, broadcast)
        },
      }
    case 'tree':
      return tree(sender, getOrigin, fanout, intervalTicks)
    default:
      return assertNever(strategy)
  }
}

function periodic(round: Behavior['round']): Behavior {
  return { ...PASSIVE, hasRounds: true, round, isQuiet: () => false }
}

/**
 * Eager push along a tree with lazy repair, based on Plumtree (Leitao, Pereira and Rodrigues, 2007). The tree is rooted
 * at the origin and is laid out by node index, like a heap. In each round, every informed node announces its broadcasts
 * to one random peer. If the peer lacks a broadcast, it requests the broadcast and then pushes it to its own subtree.
 */
function tree(
  sender: Sender,
  getOrigin: (broadcast: number) => number,
  fanout: number,
  intervalTicks: number,
): Behavior {
  const { cells, network } = sender
  const { nodes } = cells
  const announce = (node: number) => {
    const longAgo = network.nowTick - intervalTicks + 1
    for (let broadcast = 0; broadcast < cells.broadcasts; broadcast++) {
      if (!cells.hadBefore(broadcast, node, longAgo) || !sender.canForward(broadcast, node)) continue
      sender.sendDigest(ANNOUNCE, node, 1)
      return
    }
  }
  return {
    ...periodic(announce),
    onNew: (node, from, broadcast) => {
      const origin = getOrigin(broadcast)
      const position = (node - origin + nodes) % nodes
      const end = Math.min(nodes, (position + 1) * fanout + 1)
      for (let child = position * fanout + 1; child < end; child++) {
        const peer = (origin + child) % nodes
        if (peer !== from) sender.pushTo(node, peer, broadcast)
      }
    },
  }
}

/**
 * Forwards a new broadcast to `fanout` peers immediately. Forwarding alone reaches only a fraction r of the nodes,
 * where r = 1 - e^(-fanout r). Each node therefore also resends to `repeatFanout` peers per round, until the run
 * converges or `maxRounds` have passed.
 */
class Push implements Behavior {
  readonly hasRounds = true
  readonly needsDuplicates = false
  readonly #sender: Sender
  readonly #fanout: number
  readonly #repeatFanout: number
  readonly #intervalTicks: number
  readonly #restTicks: number
  /**
   * For `in-turn` resends, each node sends to the peers at these index offsets. All nodes use the same offsets in a
   * round.
   */
  readonly #distances: Int32Array
  readonly #draws: SeededRandom
  #distanceRound = -1
  /** A node resends a broadcast in this round if it received the broadcast between these two ticks. */
  #earliest = 0
  #latest = 0
  #lastFreshTick = 0

  constructor(sender: Sender, settings: EpidemicSettings, intervalTicks: number) {
    const { seed, nodes, fanout, repeatFanout, repeatTo, maxRounds, topology } = settings
    this.#sender = sender
    this.#fanout = fanout
    this.#repeatFanout = repeatFanout
    this.#intervalTicks = intervalTicks
    this.#restTicks = maxRounds * intervalTicks
    const inTurn = repeatTo === 'in-turn' && topology === 'full' && nodes > 1
    this.#distances = new Int32Array(inTurn ? repeatFanout : 0)
    this.#draws = new SeededRandom(seed, 'epidemic repeats')
  }

  onNew(node: number, from: number, broadcast: number): void {
    this.#lastFreshTick = this.#sender.network.nowTick
    if (this.#restTicks > 0) this.#sender.pushToSome(node, from, this.#fanout, broadcast)
  }

  beginRounds(tick: number): void {
    this.#latest = tick - this.#intervalTicks
    this.#earliest = Math.max(0, tick - this.#restTicks + 1)
    const round = Math.floor(tick / this.#intervalTicks)
    if (round === this.#distanceRound) return
    this.#distanceRound = round
    const { nodes } = this.#sender.cells
    for (let index = 0; index < this.#distances.length; index++) {
      this.#distances[index] = 1 + this.#draws.below(nodes - 1)
    }
  }

  round(node: number): void {
    const { cells } = this.#sender
    for (let cell = node, broadcast = 0; broadcast < cells.broadcasts; broadcast++, cell += cells.nodes) {
      const at = cells.informedAt[cell] ?? -1
      if (at < this.#earliest || at > this.#latest) continue
      const source = cells.source[cell] ?? node
      if (this.#distances.length > 0) this.#repeatInTurn(node, source, broadcast)
      else this.#sender.pushToSome(node, source, this.#repeatFanout, broadcast)
    }
  }

  #repeatInTurn(node: number, source: number, broadcast: number): void {
    const { nodes } = this.#sender.cells
    for (let index = 0; index < this.#distances.length; index++) {
      let peer = node + (this.#distances[index] ?? 0)
      if (peer >= nodes) peer -= nodes
      if (peer !== source) this.#sender.pushTo(node, peer, broadcast)
    }
  }

  isQuiet(tick: number): boolean {
    return this.#repeatFanout === 0 || tick - this.#lastFreshTick >= this.#restTicks
  }

  onDuplicate(): void {}
  onKnown(): void {}
  onDown(): void {}
}

/**
 * Each node stores these bit fields for each rumor:
 * - HOT is set while the node is spreading the rumor.
 * - MISSED is set if the node has contacted an already informed peer since its last round.
 * - COUNT is the number of consecutive contacts with already informed peers.
 */
const HOT = 0x80
const MISSED = 0x40
const COUNT = 0x3f

/**
 * Rumor mongering (Demers et al., 1987). A node pushes a rumor to `fanout` peers each round until the stop condition is
 * met. With feedback, a push counts toward that condition only if the peer already had the rumor. The count resets
 * after a round without any such push.
 */
class RumorMongering implements Behavior {
  readonly hasRounds = true
  readonly needsDuplicates: boolean
  readonly #sender: Sender
  readonly #rumor: EpidemicSettings['rumor']
  readonly #fanout: number
  readonly #restTicks: number
  readonly #coins: SeededRandom
  readonly #coinThreshold: number
  readonly #heat: Uint8Array
  #hotCells = 0

  constructor(sender: Sender, { seed, rumor, fanout, maxRounds }: EpidemicSettings, intervalTicks: number) {
    this.#sender = sender
    this.#rumor = rumor
    this.needsDuplicates = rumor.feedback === 'feedback'
    this.#fanout = fanout
    this.#restTicks = maxRounds * intervalTicks
    this.#coins = new SeededRandom(seed, 'epidemic coins')
    this.#coinThreshold = thresholdFor(1 / rumor.k)
    this.#heat = new Uint8Array(sender.cells.informedAt.length)
  }

  onNew(node: number, _from: number, broadcast: number): void {
    const cell = broadcast * this.#sender.cells.nodes + node
    if (((this.#heat[cell] ?? 0) & HOT) === 0) this.#hotCells += 1
    this.#heat[cell] = HOT
  }

  beginRounds(): void {}

  round(node: number): void {
    const { cells } = this.#sender
    for (let cell = node, broadcast = 0; broadcast < cells.broadcasts; broadcast++, cell += cells.nodes) {
      const heat = this.#heat[cell] ?? 0
      if ((heat & HOT) === 0) continue
      this.#heat[cell] = (heat & MISSED) === 0 ? HOT : heat & ~MISSED
      this.#contact(node, cell, broadcast)
    }
  }

  isQuiet(): boolean {
    return this.#hotCells === 0
  }

  onDuplicate(node: number, from: number, broadcast: number): void {
    if (this.needsDuplicates) this.#sender.network.send(node, from, KNEW, broadcast, 0, 0)
  }

  onKnown(node: number, broadcast: number): void {
    const cell = broadcast * this.#sender.cells.nodes + node
    const heat = this.#heat[cell] ?? 0
    if ((heat & HOT) === 0) return
    this.#heat[cell] = heat | MISSED
    this.#countContact(cell)
  }

  onDown(node: number): void {
    for (let cell = node; cell < this.#heat.length; cell += this.#sender.cells.nodes) this.#cool(cell)
  }

  #contact(node: number, cell: number, broadcast: number): void {
    const { cells, network } = this.#sender
    const age = network.nowTick - (cells.informedAt[cell] ?? 0)
    if (age >= this.#restTicks || !this.#sender.canForward(broadcast, node)) {
      this.#cool(cell)
      return
    }
    const contacts = this.#sender.pushToSome(node, cells.source[cell] ?? node, this.#fanout, broadcast)
    if (contacts === 0) this.#cool(cell)
    if (this.#rumor.feedback === 'feedback') return
    for (let contact = 0; contact < contacts; contact++) {
      this.#heat[cell] = (this.#heat[cell] ?? 0) | MISSED
      this.#countContact(cell)
    }
  }

  #countContact(cell: number): void {
    const heat = this.#heat[cell] ?? 0
    if ((heat & HOT) === 0) return
    if (this.#rumor.stop === 'coin') {
      if (this.#coins.next32() < this.#coinThreshold) this.#cool(cell)
      return
    }
    const count = (heat & COUNT) + 1
    if (count >= this.#rumor.k) this.#cool(cell)
    else this.#heat[cell] = heat + 1
  }

  #cool(cell: number): void {
    if (((this.#heat[cell] ?? 0) & HOT) !== 0) this.#hotCells -= 1
    this.#heat[cell] = 0
  }
}
