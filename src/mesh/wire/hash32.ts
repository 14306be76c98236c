import { fnv1a } from '../../base/rng.ts'

/** The hash of names. FNV-1a maps names that differ only at the end to close values, so MurmurHash3's finalizer follows. */
export function hash32(value: string, basis?: number): number {
  return mixBits(fnv1a(value, basis))
}

/** The finalizer of MurmurHash3 (Appleby, public domain): every bit of the result depends on every bit of the input. */
export function mixBits(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
