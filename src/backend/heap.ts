import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Longer than the usual pause between two waves of players. V8's own delays are 8 and 30 s. */
const SHRINK_DELAY_MS = 300_000
/** An older Node may not know the flags, and would print an error. */
const FIRST_NODE_WITH_DELAYS = 26

/** Call this before `collectStartupGarbage`: that collection applies the delay to a memory reducer that already waits. */
export function tuneGarbageCollector(): void {
  // Sockets and requests share allocation sites in Node. If V8 pretenures one, every finished request survives minor collections.
  setFlagsFromString('--no-allocation-site-pretenuring')
  if (Number.parseInt(process.versions.node, 10) < FIRST_NODE_WITH_DELAYS) return
  // The reducer discards optimised code when it shrinks an idle heap, which makes the next burst slower.
  setFlagsFromString(`--memory-reducer-delay-ms=${SHRINK_DELAY_MS}`)
  setFlagsFromString(`--gc-memory-reducer-start-delay-ms=${SHRINK_DELAY_MS}`)
}

type CollectGarbage = (options: { type: 'major'; flavor: 'last-resort' }) => void

/** Frees what loading the program took: V8 would keep some 10 MB of it in an idle server. */
export function collectStartupGarbage(): void {
  // The function exists only in contexts made while the flag is set.
  setFlagsFromString('--expose-gc')
  const collect: CollectGarbage = runInNewContext('gc')
  setFlagsFromString('--no-expose-gc')
  collect({ type: 'major', flavor: 'last-resort' })
}
