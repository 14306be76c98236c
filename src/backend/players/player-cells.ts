import { compareStrings } from '../../mesh/crdt/encoding.ts'
import { compareStates, type PlayerState } from './player.ts'
import { lastRemovedSequence, type Removal } from './player-removal.ts'
import { MAX_TRACKED_SESSIONS, type PlayerWrite, type StoredPlayer } from './player-store.ts'

/**
 * One writer's latest value for one field. A store without transactions represents a player as a set of cells, because
 * cells can be merged in any order with the same result:
 *
 * - If two cells have the same field and writer, the cell with the higher `cellVersion` wins.
 * - A field's value is the greatest of its remaining cells, according to `compareStates`.
 *
 * Each session is a separate writer. Clients choose their own sequence numbers, so the sequence numbers of two sessions
 * are not comparable.
 */
export interface Cell {
  readonly field: Field
  /** A session ID, or `UNNUMBERED`. */
  readonly writer: string
  /** The write's sequence number, or 0 if it has none. */
  readonly number: number
  /**
   * Metadata cells also hold the score. This ensures that the same write wins for both fields when two writes have the
   * same timestamp.
   */
  readonly state: PlayerState
}

export interface PlayerCells {
  readonly cells: readonly Cell[]
  /**
   * The highest timestamp of any write, including overwritten writes. Clients see this timestamp, so it must never
   * decrease.
   */
  readonly updatedAt: bigint
}

export const FIELDS = ['scores', 'metadata'] as const
type Field = (typeof FIELDS)[number]

/** The writer ID for writes that have no sequence number, such as HTTP writes. */
export const UNNUMBERED = '-'
export const NO_CELLS: PlayerCells = { cells: [], updatedAt: 0n }

/**
 * The number of session cells to keep for each field. Every tracked session needs a score cell, because score cells
 * record the sequence numbers. Metadata is large, so only the two newest metadata cells are kept. The second cell is
 * needed if a concurrent write gives the newest cell an earlier timestamp.
 */
const SESSION_CELLS: Readonly<Record<Field, number>> = { scores: MAX_TRACKED_SESSIONS, metadata: 2 }

export function toMicros(nanos: bigint): bigint {
  return nanos / 1_000n
}

/**
 * Returns the version that is used to order one writer's cells. The version is the cell's sequence number if it has
 * one, and its timestamp otherwise.
 */
export function cellVersion({ writer, number, state }: Cell): bigint {
  return writer === UNNUMBERED ? toMicros(state.timestamp) : BigInt(number)
}

/** Returns the cells that a write sets. The cells do not depend on the player's stored state. */
export function writeToCells(write: PlayerWrite, timestamp: bigint): PlayerCells {
  const { score, metadata, order } = write
  const cell = (field: Field, text?: string): Cell => ({
    field,
    writer: order?.sessionId ?? UNNUMBERED,
    number: order?.number ?? 0,
    state: { score, timestamp, ...(text !== undefined && { metadata: text }) },
  })
  const cells = [cell('scores')]
  if (metadata !== 'keep') cells.push(cell('metadata', metadata.text))
  return { cells, updatedAt: timestamp }
}

export function isRemovedCell({ writer, number, state }: Cell, removal: Removal): boolean {
  return state.timestamp <= removal.at || number <= lastRemovedSequence(removal, writer)
}

export function mergeCells(...players: readonly PlayerCells[]): PlayerCells {
  const merged = new Map<string, Cell>()
  let updatedAt = 0n
  for (const player of players) {
    if (player.updatedAt > updatedAt) updatedAt = player.updatedAt
    for (const cell of player.cells) {
      const key = `${cell.field} ${cell.writer}`
      const other = merged.get(key)
      if (!other || replaces(cell, other)) merged.set(key, cell)
    }
  }
  return { cells: [...merged.values()], updatedAt }
}

function replaces(cell: Cell, other: Cell): boolean {
  const difference = cellVersion(cell) - cellVersion(other)
  return difference === 0n ? compareStates(cell.state, other.state) > 0 : difference > 0n
}

/** Merges the cells into a player. Returns undefined if there are no cells. */
export function resolvePlayer({ cells, updatedAt }: PlayerCells): StoredPlayer | undefined {
  if (cells.length === 0) return undefined
  const scores = newestFirst(cells, 'scores')
  const metadata = newestFirst(cells, 'metadata')[0]?.state.metadata
  return {
    state: {
      score: scores[0]?.state.score ?? 0n,
      timestamp: updatedAt,
      ...(metadata !== undefined && { metadata }),
    },
    writes: scores
      .filter(isNumbered)
      .slice(0, MAX_TRACKED_SESSIONS)
      .map(({ writer, number }) => ({ sessionId: writer, number })),
  }
}

/** Returns the cells of old sessions. Deleting these cells does not change the result of `resolvePlayer`. */
export function obsoleteCells({ cells }: PlayerCells): Cell[] {
  return FIELDS.flatMap((field) => newestFirst(cells, field).filter(isNumbered).slice(SESSION_CELLS[field]))
}

function isNumbered({ writer }: Cell): boolean {
  return writer !== UNNUMBERED
}

function newestFirst(cells: readonly Cell[], field: Field): Cell[] {
  return cells
    .filter((cell) => cell.field === field)
    .sort((a, b) => compareStates(b.state, a.state) || compareStrings(b.writer, a.writer))
}
