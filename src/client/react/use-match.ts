import { useMemo, useSyncExternalStore } from 'react'
import type { GameTypes, Match, MatchEvents } from '../index.ts'

const CHANGING_FIELDS = [
  'status',
  'state',
  'pendingMoves',
  'turn',
  'summary',
  'deadlineAt',
  'isLogTruncated',
  'players',
  'teams',
  'settings',
  'host',
  'away',
  'left',
  'ended',
] as const

type ChangingFields<Game extends GameTypes> = Pick<Match<Game>, (typeof CHANGING_FIELDS)[number]>

/**
 * What `useMatch()` returns: the fields of a `Match` that can change, and the latest values of its events. `server`
 * and `rematch` are undefined until their event fires.
 */
export interface MatchFields<Game extends GameTypes = GameTypes> extends ChangingFields<Game> {
  /** The game server to connect to. */
  readonly server?: MatchEvents<Game>['server'] | undefined
  /** The other players who are waiting for a rematch. */
  readonly rematch?: MatchEvents['rematch']
  /** Why the match is a lobby again. */
  readonly startError?: MatchEvents['roster']['startError']
}

/**
 * Returns the fields of a match or a lobby, and renders the component again when they change.
 *
 * @example
 * ```ts
 * const { state, players, ended } = useMatch(match)
 * ```
 */
export function useMatch<Game extends GameTypes>(match: Match<Game>): MatchFields<Game> {
  const store = useMemo(() => createMatchStore(match), [match])
  return useSyncExternalStore(store.subscribe, store.getSnapshot)
}

function createMatchStore<Game extends GameTypes>(match: Match<Game>) {
  const read = () =>
    Object.fromEntries(CHANGING_FIELDS.map((name) => [name, match[name]])) as ChangingFields<Game>

  // React compares snapshots by identity, so only an event may replace this object.
  let snapshot: MatchFields<Game> = read()

  function subscribe(onChange: () => void) {
    function update(fields?: Partial<MatchFields<Game>>) {
      snapshot = { ...snapshot, ...read(), ...fields }
      onChange()
    }

    // No event is missed, because a new listener first receives the current value.
    const removers = [
      match.on('change', () => update()),
      match.on('started', () => update()),
      match.on('placing', () => update({ server: undefined })),
      match.on('server', (server) => update({ server })),
      match.on('roster', ({ startError }) => update({ startError })),
      match.on('ended', () => update()),
      match.on('rematch', (rematch) => update({ rematch })),
    ]
    return () => removers.forEach((remove) => remove())
  }

  return { subscribe, getSnapshot: () => snapshot }
}
