// The tests call these functions through `globalThis.tab`.
import { LocalGame } from '@gamemesh/client/local'
import * as starter from 'starter-rules'
import * as cards from '../../../../examples/cards/rules.js'
import * as rules from './probe-rules.js'
import { ANN, BOB, onTask, PROBES, QUEUE, SETTINGS } from './probes.ts'

const errors = []
let match

async function probe({ name, annId, bobId }) {
  const players = [
    { userId: annId, ...ANN },
    { userId: bobId, ...BOB },
  ]
  const queue = { name: 'probes', ...QUEUE }
  const game = new LocalGame(rules, { players, queue, settings: SETTINGS, onTask })
  const observed = await PROBES[name]({ ann: game.seat(annId), bob: game.seat(bobId) })
  game.stop()
  return observed
}

/** Returns the views after each move, and the logs. Its own clock makes the times in them exact. */
async function replay({ name, players, seed, startMs, moves, msPerMove }) {
  let elapsedMs = 0
  performance.now = () => elapsedMs
  Date.now = () => startMs + elapsedMs

  const game = new LocalGame({ cards, starter }[name], { players, seed })
  const seats = players.map((userId) => game.seat(userId))
  const views = []
  for (const { userId, move } of moves) {
    elapsedMs += msPerMove
    await game.seat(userId).move(move)
    views.push(seats.map(({ state }) => state))
  }
  return { views, logs: await Promise.all(seats.map((seat) => Array.fromAsync(seat.readLog()))) }
}

/** Starts or resumes the saved game, and returns the error if that fails. */
function openGame(options) {
  const onError = ({ code }) => errors.push(code)
  try {
    match = new LocalGame(rules, { players: ['ann', 'bob'], storageKey: 'duel', onError, ...options }).seat(
      'ann',
    )
    return 'opened'
  } catch ({ code, message }) {
    return `${code}: ${message}`
  }
}

function makeMove(move) {
  return match.move(move).then(
    () => 'moved',
    ({ code }) => code,
  )
}

function read() {
  return { ...match.state, nowMs: match.nowMs(), errors }
}

function fillStorage() {
  for (let length = 2 ** 23; length >= 1; length /= 2) {
    try {
      localStorage.setItem(`filler ${length}`, 'x'.repeat(length))
    } catch {
      // A shorter string may still fit.
    }
  }
}

function freeStorage() {
  for (const key of Object.keys(localStorage)) if (key.startsWith('filler')) localStorage.removeItem(key)
}

function playInWorker() {
  const worker = new Worker(new URL('./worker.js', import.meta.url), { type: 'module' })
  return new Promise((resolve, reject) => {
    worker.addEventListener('message', ({ data }) => resolve(data))
    worker.addEventListener('error', ({ message }) => reject(new Error(message)))
  })
}

globalThis.tab = { probe, replay, openGame, makeMove, read, fillStorage, freeStorage, playInWorker }
