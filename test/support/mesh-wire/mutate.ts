import { integerBelow, type RandomStream } from '#src/base/rng.ts'
import { LENGTH_OFFSET } from '#src/mesh/wire/frame.ts'
import { HEADER_BYTES, MAX_FRAME_BYTES } from '#src/mesh/wire/limits.ts'
import { withValidHeader } from './frame-builders.ts'

type Mutation = (random: RandomStream, frame: Uint8Array, other: Uint8Array) => Uint8Array

/** Boundary values for varints, lengths and bit-packed bytes. */
const BOUNDARY_BYTES = [0, 1, 3, 0x0f, 0x10, 0x3f, 0x40, 0x7f, 0x80, 0xc3, 0xf0, 0xfc, 0xff]
const MAX_RUN = 12
/** Most mutants get a valid length and checksum, so that the decoder parses their bodies. */
const UNREPAIRED_RATE = 0.1

function place(random: RandomStream, bytes: Uint8Array): number {
  return integerBelow(random, bytes.length)
}

/** Picks a position that is usually in the body, because header mutations are rejected too early to be useful. */
function bodyPlace(random: RandomStream, bytes: Uint8Array): number {
  const body = bytes.length - HEADER_BYTES
  return body < 1 || random.next() < 0.05 ? place(random, bytes) : HEADER_BYTES + integerBelow(random, body)
}

function joined(...chunks: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(chunks.reduce((length, part) => length + part.length, 0))
  let at = 0
  for (const part of chunks) {
    all.set(part, at)
    at += part.length
  }
  return all
}

const MUTATIONS: readonly Mutation[] = [
  function flipBits(random, frame) {
    const mutant = frame.slice()
    for (let left = 1 + integerBelow(random, 3); left > 0; left--) {
      const at = bodyPlace(random, mutant)
      mutant[at] = (mutant[at] ?? 0) ^ (1 << integerBelow(random, 8))
    }
    return mutant
  },
  function setBytes(random, frame) {
    const mutant = frame.slice()
    for (let left = 1 + integerBelow(random, 3); left > 0; left--) {
      mutant[bodyPlace(random, mutant)] = BOUNDARY_BYTES[integerBelow(random, BOUNDARY_BYTES.length)] ?? 0
    }
    return mutant
  },
  function truncate(random, frame) {
    return frame.slice(0, place(random, frame))
  },
  function splice(random, frame, other) {
    return joined(frame.subarray(0, bodyPlace(random, frame)), other.subarray(bodyPlace(random, other)))
  },
  function deleteBytes(random, frame) {
    const at = bodyPlace(random, frame)
    return joined(frame.subarray(0, at), frame.subarray(at + 1 + integerBelow(random, MAX_RUN)))
  },
  function insertBytes(random, frame) {
    const run = Uint8Array.from({ length: 1 + integerBelow(random, MAX_RUN) }, () =>
      integerBelow(random, 256),
    )
    const at = bodyPlace(random, frame)
    return joined(frame.subarray(0, at), run, frame.subarray(at))
  },
  function swapHeader(random, frame, other) {
    const head = other.slice(0, LENGTH_OFFSET)
    if (random.next() < 0.2) head[integerBelow(random, LENGTH_OFFSET)] = integerBelow(random, 256)
    return joined(head, frame.subarray(LENGTH_OFFSET))
  },
]

/** Returns a mutated frame, which usually has a single error. */
export function createMutant(random: RandomStream, frames: readonly Uint8Array[]): Uint8Array {
  const [frame, other] = [pick(random, frames), pick(random, frames)]
  const mutant = pick(random, MUTATIONS)(random, frame, other).slice(0, MAX_FRAME_BYTES)
  return mutant.length < HEADER_BYTES || random.next() < UNREPAIRED_RATE ? mutant : withValidHeader(mutant)
}

function pick<T>(random: RandomStream, from: readonly T[]): T {
  const picked = from[integerBelow(random, from.length)]
  if (picked === undefined) throw new Error('there is nothing to pick from')
  return picked
}
