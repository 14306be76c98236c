// A probe gets both seats of a new match, and returns what the players observe. It runs unchanged online and locally.
import type { Match, MatchEvents } from '@gamemesh/client'

export interface Seats {
  readonly ann: Match
  readonly bob: Match
}

type Probe = (seats: Seats) => unknown

export const QUEUE = { teams: 2, team_size: 2, min_players: 2 }
export const SETTINGS = { minutes: 5 }
export const ANN = { team: 1, skill: 7, profile: { name: 'Ann' }, data: { deck: 'fire' } }
export const BOB = { team: 0 }

export function onTask({ task, queue, players }: Record<'task' | 'queue' | 'players', unknown>) {
  return { task, queue, players }
}

export const PROBES = {
  'a new match': ({ ann, bob }) => [describe(ann), describe(bob)],
  'the context': afterMove('context'),
  'the date': afterMove('date'),
  'Temporal.Now': afterMove('temporal'),
  'the time zone': afterMove('timeZone'),
  'the locale': afterMove('locale'),
  'the date in top-level code': afterMove('topLevelDate'),
  'a global of the page': afterMove('globals'),
  'a text file': afterMove('plainText'),
  'a text file with ?raw': afterMove('rawText'),
  'a constant beside JSX': afterMove('constant'),
  'an image': afterMove('image'),

  'an illegal move': afterMove('illegal'),
  'an error that reveals random()': afterMove('revealRandom'),
  'an error that reveals Math.random()': afterMove('revealMathRandom'),
  'an error that reveals a saved Math.random': afterMove('revealSavedRandom'),
  'rules that throw': afterMove('throw'),
  'a state that is too large': afterMove('hugeState'),
  'a Set in the state': afterMove('setInState'),
  'a misspelled field': afterMove('misspelledField'),
  'a misspelled recipient': afterMove('misspelledRecipient'),
  "a stranger's turn": afterMove('strangersTurn'),
  'a summary that is too large': afterMove('hugeSummary'),
  'a log entry that is too large': afterMove('hugeLog'),
  'a move with __proto__': afterMove('__proto__'),
  'a move with a lone surrogate': afterMove('\ud800'),
  'a move that is too large': afterMove('é'.repeat(1_500)),

  'a timer': afterEvent('timer'),
  'a task': afterEvent('task'),

  'more moves than the rate limit allows': async ({ ann }) => {
    const moves = Array.from({ length: 7 }, () => ann.move('count'))
    const { pendingMoves } = ann
    await Promise.all(moves)
    return [pendingMoves, describe(ann)]
  },
  'a private log entry': async ({ ann, bob }) => {
    const firstEntries = Promise.all([next(ann, 'log'), next(bob, 'log')])
    await ann.move('log')
    return [(await firstEntries).map(({ data }) => data), await readLog(ann), await readLog(bob)]
  },
  'a player who has left': async ({ ann, bob }) => {
    await bob.leave()
    await ann.move('log')
    const lateMove = await outcomeOf(bob.move('count'))
    return [await next(bob, 'ended'), lateMove, await readLog(bob), bob.state, describe(ann)]
  },
  'a player whom the rules remove': async ({ ann, bob }) => {
    await ann.move('removeBob')
    return [await next(bob, 'ended'), describe(ann)]
  },
  'the end': async (seats) => {
    const { ann, bob } = seats
    return [await finish(seats), await outcomeOf(ann.move('count')), describe(bob)]
  },

  'update()': ({ ann }) => outcomeOf(ann.update(() => ({}))),
  'end()': ({ ann }) => outcomeOf(ann.end()),
  'setBackfill()': ({ ann }) => outcomeOf(ann.setBackfill(true)),
  'start()': ({ ann }) => outcomeOf(ann.start()),
  'updateLobby()': ({ ann }) => outcomeOf(ann.updateLobby({ profile: 'Annie' })),
  'remove()': ({ ann, bob }) => outcomeOf(ann.remove(Object(bob.state).viewer)),
  'the code and the region': ({ ann }) => [typeof ann.code, ann.region],
  'close()': async ({ ann }) => {
    ann.close()
    await ann.move('count')
    return ann.state
  },

  'a rematch': async (seats) => {
    await finish(seats)
    const ann = await seats.ann.rematch()
    const bob = await seats.bob.rematch()
    await next(ann, 'started')
    await ann.move('context')
    return [ann.id === bob.id, ann.rematchOf === seats.ann.id, describe(ann)]
  },
  'an offer of a rematch': async (seats) => {
    await finish(seats)
    return (await seats.ann.rematch()).status
  },
  'a rematch before the end': ({ ann }) => outcomeOf(ann.rematch()),
  'a rematch after a player has left': async ({ ann, bob }) => {
    await bob.leave()
    await ann.move('finish')
    return [await outcomeOf(ann.rematch()), await outcomeOf(bob.rematch())]
  },
} satisfies Record<string, Probe>

export type ProbeName = keyof typeof PROBES

/** Resolves to the next event that passes the test, which can be the event's current value. */
export function next<Kind extends keyof MatchEvents>(match: Match, kind: Kind, isWanted = () => true) {
  return new Promise<MatchEvents[Kind]>((resolve) => match.on(kind, (event) => isWanted() && resolve(event)))
}

function afterMove(move: string): Probe {
  return async ({ ann }) => [await outcomeOf(ann.move(move)), describe(ann)]
}

/** Makes a move, and waits for the event that it causes. */
function afterEvent(move: string): Probe {
  return async ({ ann }) => {
    await ann.move(move)
    await next(ann, 'change', () => Object(ann.state).seen !== null)
    return describe(ann)
  }
}

async function finish({ ann, bob }: Seats) {
  await ann.move('finish')
  return next(bob, 'ended')
}

function describe(match: Match) {
  const { queue, isAsync, settings, teams, players, host, left, away } = match
  const { status, state, turn, summary, pendingMoves, isLogTruncated } = match
  return {
    roster: { queue, isAsync, settings, teams, players, host, left, away },
    play: { status, state, turn, summary, pendingMoves, isLogTruncated },
  }
}

function outcomeOf(call: Promise<unknown>) {
  return call.then(
    () => 'succeeded',
    ({ code, status, message }) => ({ code, status, message }),
  )
}

function readLog(match: Match) {
  return Array.fromAsync(match.readLog(), ({ data }) => data)
}
