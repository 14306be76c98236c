import * as fc from 'fast-check'
import { HybridClock } from '#src/mesh/crdt/hlc.ts'
import { lastWriterForm, type PlayerForm } from '#src/gossiper/player-form.ts'
import { type BoardOptions, PlayerBoard } from '#src/gossiper/player-board.ts'
import { MAX_SCORE, MIN_SCORE, type PlayerState } from '#src/backend/players/player.ts'

/** A wall-clock time in nanoseconds. */
export const NOON = 1_700_000_000_000_000_000n
export const SECOND = 1_000_000_000n

/** Uses only a few timestamps and scores, so that ties are common. */
export const anyState: fc.Arbitrary<PlayerState> = fc
  .record({
    score: fc.oneof(fc.bigInt(-2n, 2n), fc.bigInt(MIN_SCORE, MAX_SCORE)),
    timestamp: fc.oneof(fc.bigInt(1n, 3n), fc.bigInt(0n, 2n ** 63n - 2n)),
    level: fc.option(fc.integer({ min: 0, max: 3 }), { nil: undefined }),
  })
  .map(({ score, timestamp, level }) => ({
    score,
    timestamp,
    ...(level !== undefined && { metadata: `{"level":${level}}` }),
  }))

export function boardOf<V>(
  form: PlayerForm<V>,
  self = 'node1',
  options: Pick<
    BoardOptions<V>,
    'maxPlayers' | 'maxStateBytes' | 'maxGossipBytes' | 'onChanged' | 'onSkipped'
  > = {},
): PlayerBoard<V> {
  return new PlayerBoard({ actor: `${self}:1`, form, clock: new HybridClock(60n * SECOND), ...options })
}

export function plainBoard(self = 'node1') {
  return boardOf(lastWriterForm, self)
}

export const keep = (score: bigint) => ({ score, metadata: 'keep' as const })
