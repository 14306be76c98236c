// The players who live near one site, each with a real SDK client.
// `players.ts` starts this process and calls its commands.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { Agent, setGlobalDispatcher } from 'undici'
import { errorMessage } from '#src/base/errors.ts'
import { connect, type GameSession } from '#src/client/index.ts'

const SCORE_INTERVAL_MS = 250
const VISIT_INTERVAL_MS = 1_000
/** Long enough to measure the latency to the most distant site. */
const MEASUREMENT_MS = 1_500
const MAX_MEASUREMENTS = 10
const JOIN_CONCURRENCY = 20
const LIVE_TIMEOUT_MS = 60_000

/** A player who stays connected. All times are from `Date.now()`, which the processes share. */
export interface Resident {
  readonly sessionId: string
  region: string
  relocatedAtMs?: number
  /** The reason from the SDK's `ended` event. */
  ended?: string
  readonly scores: { readonly sentAtMs: number; readonly savedAtMs: number }[]
}

/** A new player who connects, starts a session, and leaves as soon as it is live. */
export interface Visit {
  readonly beganAtMs: number
  liveAtMs?: number
  sessionId?: string
  /**
   * The last acknowledged status.
   * It is undefined while an exit is unacknowledged, because either status is then correct.
   */
  status?: 'active' | 'exited' | undefined
  error?: string
}

const urls = process.argv.slice(2)
const residents = new Map<GameSession, Resident>()
const visits: Promise<Visit>[] = []
let visitTimer: NodeJS.Timeout | undefined

const commands = {
  /**
   * Connects residents to a region, and resolves when all of them are live. `fallback` is their second-nearest region.
   */
  async join(count: number, region: string, fallback?: string): Promise<void> {
    let client = await connectWithFallback(region, fallback)
    let remaining = count
    const joinInTurn = async () => {
      while (remaining-- > 0) {
        let session = await client.start(randomUUID(), { region })
        // On a busy machine, the SDK can mistake the region for an unresponsive one and avoid it for a while.
        while (session.region !== region) {
          session.disconnect()
          client = await connectWithFallback(region, fallback)
          session = await client.start(randomUUID(), { region })
        }
        const resident: Resident = { sessionId: session.id, region: session.region, scores: [] }
        residents.set(session, resident)
        session.on('moved', ({ to }) => Object.assign(resident, { region: to, relocatedAtMs: Date.now() }))
        session.on('ended', ({ reason }) => (resident.ended = reason))
        await waitUntilLive(session)
      }
    }
    await Promise.all(Array.from({ length: JOIN_CONCURRENCY }, joinInTurn))
  },

  /** From now on, the residents send scores and visitors keep arriving. */
  startLoad(): void {
    for (const [session, resident] of residents) void sendScores(session, resident)
    visitTimer = setInterval(() => visits.push(visit(visits.length % 2 === 0)), VISIT_INTERVAL_MS)
  },

  /** Disconnects the residents, and waits for the visits that are still in progress. */
  stopLoad(): Promise<Visit[]> {
    clearInterval(visitTimer)
    for (const session of residents.keys()) session.disconnect()
    return Promise.all(visits)
  },

  residents: (): Resident[] => [...residents.values()],
  visit,
}

export type Commands = typeof commands

/** The residents share one latency measurement, which a server that has just been unfrozen can distort. */
async function connectWithFallback(home: string, fallback: string | undefined) {
  for (let attempt = 1; ; attempt++) {
    const client = await connect(urls)
    if (fallback === undefined || attempt === MAX_MEASUREMENTS) return client
    await sleep(MEASUREMENT_MS)
    const nearest = client.regions.find(({ region }) => region !== home)
    if (nearest?.region === fallback && nearest.latencyMs) return client
  }
}

async function sendScores(session: GameSession, { scores }: Resident): Promise<void> {
  for (;;) {
    const sentAtMs = Date.now()
    session.setScore(scores.length)
    if (!(await session.waitForSave())) return
    scores.push({ sentAtMs, savedAtMs: Date.now() })
    await sleep(SCORE_INTERVAL_MS)
  }
}

async function visit(exits: boolean): Promise<Visit> {
  // A new player has no open connections to reuse.
  setGlobalDispatcher(new Agent())
  const result: Visit = { beganAtMs: Date.now() }
  let session: GameSession | undefined
  try {
    session = await (await connect(urls)).start(randomUUID())
    result.sessionId = session.id
    result.status = 'active'
    await waitUntilLive(session)
    result.liveAtMs = Date.now()
    if (exits) {
      result.status = undefined
      await session.exit()
      result.status = 'exited'
    }
  } catch (error) {
    result.error = errorMessage(error)
  }
  session?.disconnect()
  return result
}

function waitUntilLive(session: GameSession): Promise<void> {
  return new Promise((resolve, reject) => {
    session.on('connection', ({ status }) => status === 'live' && resolve())
    session.on('ended', ({ reason }) => reject(new Error(`the session ended before it was live: ${reason}`)))
    setTimeout(() => reject(new Error('the session did not become live')), LIVE_TIMEOUT_MS)
  })
}

process.on('message', ({ id, name, args }: { id: number; name: keyof Commands; args: unknown[] }) => {
  Promise.resolve(Reflect.apply(commands[name], undefined, args)).then(
    (result) => process.send?.({ id, result }),
    (error: unknown) => process.send?.({ id, error: errorMessage(error) }),
  )
})
