import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DEFAULT_POSITION } from 'chess.js'
import { type Level, LEVELS } from '../shared/computer.ts'
import { onTask, THREADS } from './on-task.ts'

function think(
  level: Level,
  fen: string,
  { queue = 'chess', turnStartedAtMs = 0, signal = new AbortController().signal } = {},
) {
  return onTask({ queue, task: { fen, level, turnStartedAtMs }, signal })
}

async function levelsThatPlay(san: string, fen: string): Promise<Level[]> {
  const answers = await Promise.all(LEVELS.map((level) => think(level, fen)))
  return LEVELS.filter((_, index) => answers[index].san === san)
}

test('every level can promote with checkmate', async () => {
  assert.deepEqual(await levelsThatPlay('a1=Q#', '7k/8/8/8/8/8/p5PP/7K b - - 0 40'), LEVELS)
})

test('only the easy level gives up its queen for a rook', async () => {
  assert.deepEqual(await levelsThatPlay('Qxd5', '6k1/5ppp/2p5/3r4/8/8/5PPP/3Q2K1 w - - 0 30'), ['Easy'])
})

test('only the hard level sacrifices a rook for checkmate in two', async () => {
  assert.deepEqual(await levelsThatPlay('Ra6', 'kbK5/pp6/1P6/8/8/8/8/R7 w - - 0 50'), ['Hard'])
})

test('the score is for the side to move', async () => {
  assert.ok((await think('Easy', '7k/8/8/8/8/8/8/KR6 w - - 0 50')).score > 0)
  assert.ok((await think('Easy', '7k/8/8/8/8/8/8/KR6 b - - 0 50')).score < 0)
})

test('a task that is canceled or has waited too long gets no search', async (context) => {
  await assert.rejects(think('Easy', DEFAULT_POSITION, { signal: AbortSignal.abort() }), {
    name: 'AbortError',
  })

  context.mock.timers.enable({ apis: ['Date'] })
  const running = Array.from({ length: THREADS }, () => think('Easy', DEFAULT_POSITION))
  const answer = think('Easy', DEFAULT_POSITION)
  context.mock.timers.tick(29_000)
  await assert.rejects(answer, /Too many games/)
  await Promise.all(running)
})

for (const [title, game, others] of [
  ['an older turn goes ahead of 300 new games', {}, { turnStartedAtMs: 1 }],
  ['a live game does not wait for 300 daily games', {}, { queue: 'daily-1' }],
  ['a daily game does not wait for 300 live games', { queue: 'daily-1' }, {}],
] as const) {
  test(title, async () => {
    const resigned = new AbortController()
    const options = { ...others, signal: resigned.signal }
    const flood = Promise.allSettled(
      Array.from({ length: 300 }, () => think('Medium', DEFAULT_POSITION, options)),
    )

    await think('Easy', DEFAULT_POSITION, game)
    resigned.abort()

    const searched = (await flood).filter(({ status }) => status === 'fulfilled')
    assert.ok(searched.length < 300)
  })
}
