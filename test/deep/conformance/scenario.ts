import { randomUUID } from 'node:crypto'
import { describe, it } from '@jest/globals'
import { type Client, CLIENTS } from '../../support/conformance/clients.ts'
import { DriverProcess, type Fields } from './driver-process.ts'
import { recordResult } from '../../support/conformance/table-reporter.ts'

export type Player = DriverProcess & { userId: string; sessionId: string; region: string }

/** What a scenario can do with the client under test. */
export interface Context {
  /** A value that no other scenario or client uses, for user IDs and pools. */
  readonly unique: string
  /** Disposes of its resources when every client has finished the scenario. */
  readonly cleanup: AsyncDisposableStack
  /** Starts a driver without sending a command. */
  readonly launch: () => DriverProcess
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
  const drivers: DriverProcess[] = []
  const launch = () => {
    const driver = cleanup.use(new DriverProcess(command))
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
