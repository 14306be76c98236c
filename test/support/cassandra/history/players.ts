import { OperatingError } from '#src/base/errors.ts'
import { integerBelow, type RandomStream } from '#src/base/rng.ts'
import type { Deadline, Runtime } from '#src/base/runtime-port.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import type { Session } from '#src/backend/sessions/session.ts'
import { inTime } from '../keyspaces.ts'
import type { CallResult, Entry } from './history.ts'

const PLAYERS = 3
/** How far the players' clock advances with each call. */
const STEP_MS = 1_000

export interface GameUnderFaults {
  readonly stores: readonly SessionStore[]
  readonly runtime: Runtime
  readonly random: RandomStream
  readonly userId: string
  readonly regions: readonly string[]
  readonly startedMs: number
  /** Each call uses one of these deadlines at random. */
  readonly deadlinesMs: readonly number[]
}

/**
 * Runs several concurrent players as the same user on several servers, while `shouldContinue` returns true. Records
 * every result in `history`.
 */
export async function play(
  game: GameUnderFaults,
  history: Entry[],
  shouldContinue: (calls: number) => boolean | Promise<boolean>,
): Promise<void> {
  const ids: string[] = []
  let nowMs = game.startedMs
  const player = async () => {
    for (let calls = 0; await shouldContinue(calls); calls++) {
      nowMs += STEP_MS
      history.push(await oneCall(game, ids, nowMs))
    }
  }
  await Promise.all(Array.from({ length: PLAYERS }, player))
}

async function oneCall(game: GameUnderFaults, ids: string[], nowMs: number): Promise<Entry> {
  const { stores, runtime, random, userId, regions, deadlinesMs } = game
  const choose = <T>(items: readonly T[]): T | undefined => items[integerBelow(random, items.length)]
  const store = choose(stores)
  const known = choose(ids)
  const roll = random.next()
  if (!store) throw new Error('the game has stores')
  const entry = (call: Entry['call'], sessionId: string, result: CallResult): Entry => ({
    call,
    userId,
    sessionId,
    result,
  })
  const send = (work: (deadline: Deadline) => Promise<CallResult>) =>
    toCallResult(choose(deadlinesMs) ?? 0, work)

  if (known === undefined || roll < 0.45) {
    const isRetry = known !== undefined && roll < 0.15
    const sessionId = isRetry ? known : runtime.newId()
    const region = choose(regions) ?? ''
    const command = {
      sessionId,
      userId,
      region,
      nowMs,
      idFrom: 'here' as const,
      mayRepeat: isRetry || roll < 0.3,
    }
    const result = await send(async (deadline) => {
      const { session, outcome } = await store.start(command, deadline)
      return { kind: 'session', session, outcome }
    })
    // A start is retried only after its first attempt has completed or timed out.
    if (!isRetry) ids.push(sessionId)
    return entry('start', sessionId, result)
  }
  if (roll < 0.65) {
    return entry(
      'exit',
      known,
      await send(async (deadline) => of((await store.exit(known, nowMs, deadline))?.session)),
    )
  }
  if (roll < 0.8) {
    return entry('find', known, await send(async (deadline) => of(await store.find(known, nowMs, deadline))))
  }
  return entry(
    'keepAlive',
    known,
    await send(async (deadline) => {
      const result = await store.keepAlive(known, nowMs, deadline)
      return result ? { kind: 'session', ...result } : { kind: 'none' }
    }),
  )
}

function of(session: Session | undefined): CallResult {
  return session ? { kind: 'session', session } : { kind: 'none' }
}

/** Expected errors are recorded as results. Any other error is a bug in the store. */
async function toCallResult(
  ms: number,
  work: (deadline: Deadline) => Promise<CallResult>,
): Promise<CallResult> {
  try {
    return await inTime(ms, work)
  } catch (error) {
    if (error instanceof OperatingError) return { kind: 'failed', error }
    throw error
  }
}
