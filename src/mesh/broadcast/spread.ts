import { compareStrings } from '../crdt/encoding.ts'

/**
 * Builds the broadcast tree (El-Ansary et al., "Efficient Broadcast in Structured P2P Networks", 2003).
 *
 * Every live member has a position on a 32-bit hash ring. A node that receives a message is responsible for delivering
 * it to one arc of the ring. The node splits that arc into at most `fanout` smaller arcs, and sends the message to the
 * first member of each arc.
 *
 * If all nodes agree on the membership, each node receives the message exactly once, within log_fanout(N) hops. Extra
 * random recipients and anti-entropy cover any nodes that are missed.
 */
export interface RingNode {
  readonly name: string
  /** The `hash32` of the member's name. */
  readonly position: number
  /** A leaf receives the message but does not forward it. */
  readonly leaf?: true
}

export interface Child {
  readonly name: string
  /**
   * The ring position at which the recipient's arc ends. The recipient forwards the message within that arc. Ignored if
   * `spread` is false.
   */
  readonly arcEnd: number
  /** Whether the recipient forwards the message. */
  readonly spread: boolean
}

/** Orders members by ring position and breaks ties by name. */
export function compareRingNodes(a: RingNode, b: RingNode): number {
  return a.position - b.position || compareStrings(a.name, b.name)
}

/** Returns the index of the first member at or after `place` in the sorted ring. */
export function ringIndex(ring: readonly RingNode[], place: RingNode): number {
  let low = 0
  let high = ring.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const candidate = ring[middle]
    if (candidate && compareRingNodes(candidate, place) < 0) low = middle + 1
    else high = middle
  }
  return low
}

/**
 * Returns all other members in ring order, starting after `self`. A member that shares the position of `self` but sorts
 * before it is marked as a leaf, because that member's arc would include `self`.
 */
export function wholeRing(ring: readonly RingNode[], self: RingNode): RingNode[] {
  const colliding: RingNode[] = []
  const others: RingNode[] = []
  const start = ringIndex(ring, self)
  for (let step = 0; step < ring.length; step++) {
    const place = ring[(start + step) % ring.length]
    if (!place || place.name === self.name) continue
    const collides = place.position === self.position
    if (collides && place.name < self.name) colliding.push({ ...place, leaf: true })
    else others.push(place)
  }
  return colliding.length === 0 ? others : [...colliding, ...others]
}

/**
 * Returns the members that follow `self` on the ring, up to and including position `arcEnd`. Excludes the sender,
 * `from`.
 */
export function arcMembers(
  ring: readonly RingNode[],
  self: RingNode,
  arcEnd: number,
  from: string,
): RingNode[] {
  const members: RingNode[] = []
  const arcLength = distance(self.position, arcEnd)
  const start = ringIndex(ring, self)
  for (let step = 0; step < ring.length; step++) {
    const place = ring[(start + step) % ring.length]
    if (!place || place.name === self.name) continue
    if (distance(self.position, place.position) > arcLength) break
    // The walk has wrapped all the way around the ring.
    if (place.position === self.position && place.name < self.name) break
    if (place.name !== from) members.push(place)
  }
  return members
}

/**
 * Splits `members` into arcs, and picks one member per arc to forward the message. `members` must be in ring order.
 * Members that share a position stay in the same arc. Members that match `avoid` receive the message but never forward
 * it.
 */
export function split(
  members: readonly RingNode[],
  fanout: number,
  avoid: (name: string) => boolean = () => false,
): Child[] {
  const children: Child[] = []
  let start = 0
  for (let run = 0; run < fanout && start < members.length; run++) {
    const runLength = Math.ceil((members.length - start) / (fanout - run))
    const end = endOfPosition(members, start + runLength - 1)
    appendRun(children, members, start, end, avoid)
    start = end + 1
  }
  return children
}

function appendRun(
  children: Child[],
  members: readonly RingNode[],
  start: number,
  end: number,
  avoid: (name: string) => boolean,
): void {
  const arcEnd = members[end]?.position ?? 0
  for (const [index, { name, leaf }] of members.slice(start, end + 1).entries()) {
    const spread = start + index < end && leaf !== true && !avoid(name)
    children.push({ name, arcEnd, spread })
    if (spread) return
  }
}

function endOfPosition(members: readonly RingNode[], index: number): number {
  let end = index
  while (end + 1 < members.length && members[end + 1]?.position === members[index]?.position) end++
  return end
}

/** Returns the clockwise distance between two ring positions. */
function distance(from: number, to: number): number {
  return (to - from) >>> 0
}
