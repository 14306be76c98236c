import { randomUUID } from 'node:crypto'
import { describe, it } from '@jest/globals'
import { ATTEMPT_TIMEOUT_MS } from '#src/client/http.ts'
import { type Client, CLIENTS } from '#support/conformance/clients.ts'
import { Driver, DriverProcess, type Fields } from './driver.ts'
import { recordResult } from '#support/conformance/table-reporter.ts'

/** A timer can fire slightly early. */
export const TIMER_SLACK_MS = 20
const MAX_MEASUREMENTS = 10

/** Test files share these too. They end with the Jest worker. */
const sharedProcesses = new Map<Client, DriverProcess>()
let games = 0

export type Player = Driver & { userId: string; sessionId: string; region: string }

/** What a scenario can do with the client under test. */
export interface Context {
  /** A value that no other scenario or client uses, for user IDs and pools. */
  readonly unique: string
  /** Disposes of its resources when every client has finished the scenario. */
  readonly cleanup: AsyncDisposableStack
  /** Starts a driver without sending a command. */
  readonly launch: () => Driver
  /** Starts a driver and a session, and waits until the session is live. `fields` go to `connect` and `start`. */
  readonly join: (url: string, fields?: Fields) => Promise<Player>
  /** Waits until every client has reached this step or failed, and then runs `step` once for all of them. */
  readonly together: <T>(step: () => T) => Promise<Awaited<T>>
}

/** Resolves to a measurement for the table, if the scenario has one. */
type Script = (context: Context) => Promise<string | void>

/**
 * Defines one test per client. The clients run the script at the same time, so that they share its servers, faults
 * and waits.
 */
export function scenario(title: string, script: Script): void {
  let outcomes: Promise<Map<Client, PromiseSettledResult<string | void> | undefined>> | undefined
  describe(title, () => {
    for (const client of CLIENTS)
      (client.isSkipped() ? it.skip : it)(client.name, async () => {
        const outcome = (await (outcomes ??= runAll(script))).get(client)
        const result =
          outcome?.status === 'fulfilled' ? ['pass', outcome.value].filter(Boolean).join(': ') : 'FAIL'
        recordResult({ scenario: title, client: client.name, result })
        if (outcome?.status === 'rejected') throw outcome.reason
      })
  })
}

/**
 * Shows that a client retries a move sooner than any attempt can time out. `measure` returns the time from the command
 * to the retry. A client that waits can never beat its own timeout, so one shorter delay is proof. A longer one proves
 * nothing, because the machine may have paused, so the measurement is then repeated.
 */
export async function expectEarlyRetry(
  context: Context,
  measure: (context: Context) => Promise<number>,
): Promise<string> {
  for (let count = 0; count < MAX_MEASUREMENTS; count++) {
    const delayMs = await measure({ ...context, unique: randomUUID() })
    if (delayMs < ATTEMPT_TIMEOUT_MS - TIMER_SLACK_MS) return `${(delayMs / 1_000).toFixed(1)} s`
  }
  throw new Error('The client always waited for its first attempt to time out.')
}

function startDriver(client: Client, command: readonly string[]): Driver {
  if (!client.sharesProcess) return new Driver(new DriverProcess(command))

  let process = sharedProcesses.get(client)
  if (!process || process.hasExited) sharedProcesses.set(client, (process = new DriverProcess(command)))
  return new Driver(process, ++games)
}

async function runAll(script: Script) {
  await using cleanup = new AsyncDisposableStack()
  const clients = CLIENTS.filter((client) => !client.isSkipped())
  const barrier = new Barrier(clients.length)
  const outcomes = await Promise.allSettled(
    clients.map((client) => run(script, client, cleanup, barrier).finally(() => barrier.leave())),
  )
  return new Map(clients.map((client, index) => [client, outcomes[index]]))
}

async function run(script: Script, client: Client, cleanup: AsyncDisposableStack, barrier: Barrier) {
  const command = await client.command()
  const drivers: Driver[] = []
  const launch = () => {
    const driver = cleanup.use(startDriver(client, command))
    drivers.push(driver)
    return driver
  }
  const join: Context['join'] = async (url, { token_url, user_id = randomUUID(), region } = {}) => {
    const driver = launch()
    await driver.call('connect', { urls: [url], token_url })
    const session = await driver.call('start', { user_id, region })
    await driver.event('connection', ({ status }) => status === 'live')
    return Object.assign(driver, {
      userId: user_id as string,
      sessionId: session.session_id,
      region: session.region,
    })
  }
  try {
    return await script({
      unique: randomUUID(),
      cleanup,
      launch,
      join,
      together: (step) => barrier.wait(step),
    })
  } catch (error) {
    // Jest prints only the stack.
    if (error instanceof Error)
      error.stack += drivers
        .map(({ transcript }, index) => `\n\nDriver ${index + 1}:\n${transcript}`)
        .join('')
    // The failure may have left the process in a state that would fail the next scenario too.
    await sharedProcesses.get(client)?.kill()
    throw error
  }
}

class Barrier {
  #running: number
  #step: (() => unknown) | undefined
  readonly #waiting: ((result: Promise<unknown>) => void)[] = []

  constructor(running: number) {
    this.#running = running
  }

  wait<T>(step: () => T): Promise<Awaited<T>> {
    const { promise, resolve } = Promise.withResolvers<unknown>()
    this.#step = step
    this.#waiting.push(resolve)
    this.#releaseIfComplete()
    return promise as Promise<Awaited<T>>
  }

  leave(): void {
    this.#running -= 1
    this.#releaseIfComplete()
  }

  #releaseIfComplete(): void {
    if (this.#waiting.length === 0 || this.#waiting.length < this.#running) return
    const result = Promise.resolve().then(this.#step)
    for (const resolve of this.#waiting.splice(0)) resolve(result)
  }
}
