/**
 * The broadcast tree. Every live member has a position on a ring of 32 bits. A node that receives an item is responsible for
 * an arc: all members between its own position and the arc's end. It splits them into at most `fanout` runs and sends the item
 * to the first member of each, which is then responsible for its run. If all nodes know the same members, each receives the
 * item exactly once, after log_fanout(N) hops and N - 1 frames in total. Random extra receivers and anti-entropy repair what
 * different views and lost frames leave out. (El-Ansary, Alima, Brand, Haridi: "Efficient Broadcast in Structured P2P
 * Networks", 2003.)
 */
export interface RingNode {
  readonly name: string
  /** `hash32` of the name. */
  readonly position: number
  /** Receives the item but does not forward it. */
  readonly leaf?: true
}

export interface Child {
  readonly name: string
  /** The end of the receiver's arc. Unused if `spread` is false. */
  readonly arcEnd: number
  /** false: the receiver does not forward the item. */
  readonly spread: boolean
}

/** Orders by position; names decide between members that share one. */
export function compareRingNodes(a: RingNode, b: RingNode): number {
  if (a.position !== b.position) return a.position - b.position
  if (a.name === b.name) return 0
  return a.name < b.name ? -1 : 1
}

/** The index of the first member of the sorted ring that is not before `place`. */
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
 * All members but `self` in ring order, beginning after `self`: the arc of a new item's origin. Members at the position of
 * `self` and before it by name would count `self` into their arcs, so they are leaves.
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

/** The members after `self` up to and including position `arcEnd`; `from`, who sent the item, is left out. */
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
    // A member at this position and before `self` by name ends the walk; it is never inside the arc.
    if (place.position === self.position && place.name < self.name) break
    if (place.name !== from) members.push(place)
  }
  return members
}

/**
 * Chooses the children among `members` (in ring order) and their arcs. Members that share a position stay in one run, because
 * an arc's end is a position. Members for which `avoid` is true receive the item but do not forward it.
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

/** The distance along the ring from one position to another. */
function distance(from: number, to: number): number {
  return (to - from) >>> 0
}
