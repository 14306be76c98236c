import { once } from 'node:events'
import { inspect } from 'node:util'
import { expect } from '@jest/globals'
import { ROOT } from '#support/project-files.ts'
import { freePorts } from '#support/ports.ts'
import type { Env } from '#support/server-process.ts'
import { type Build, buildRef, lastRelease, workingTree } from './builds.ts'
import { type Pair, Players } from './players.ts'
import { ORDER, Servers } from './servers.ts'

const MAX_REPORTED_LINES = 20

/**
 * Upgrades a cluster from the ref in `UPGRADE_FROM` to the working tree and rolls it back, one server at a time, while
 * the clients of both play.
 */
export async function upgradeAndRollBack(store: Env): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const previous = await buildRef(process.env['UPGRADE_FROM'] || (await lastRelease(ROOT)), cleanup)
  const next = await workingTree()

  const test = cleanup.adopt(new AbortController(), (controller) => controller.abort())
  const servers = cleanup.use(new Servers(store, await freePorts(ORDER.length)))
  const players = cleanup.use(new Players(servers.urls, test))
  const rollout = new Rollout({ servers, players, previous, next, test })

  try {
    await Promise.race([rollout.run(), once(test.signal, 'abort')])
    test.signal.throwIfAborted()
  } catch (cause) {
    test.abort(cause)
    const lines = servers.logged('warn', 'error').slice(-MAX_REPORTED_LINES)
    // The test runner does not print a cause.
    const summary = `The rollout failed ${rollout.stage}: ${describeError(cause)}`
    throw new Error([summary, ...lines].join('\n'), { cause })
  }
}

function describeError(error: unknown): string {
  if (!(error instanceof Error)) return inspect(error)
  return error.cause ? `${error.message}\n${describeError(error.cause)}` : String(error.stack)
}

interface RolloutDeps {
  readonly servers: Servers
  readonly players: Players
  readonly previous: Build
  readonly next: Build
  readonly test: AbortController
}

class Rollout {
  stage = 'before the first replacement'
  readonly #deps: RolloutDeps
  #isOver = false

  constructor(deps: RolloutDeps) {
    this.#deps = deps
  }

  async run(): Promise<void> {
    const { servers, players, previous, next, test } = this.#deps
    await servers.start(previous)
    await servers.waitUntilHealthy()

    const veterans = await this.#addPair(previous, previous)
    const longGames = [await players.queue(veterans, 'async'), await players.queue(veterans, 'live')]
    const visits = this.#keepVisiting().catch((error) => test.abort(error))
    let finishStage = await this.#beginStage(previous, next)

    for (const build of [next, previous]) {
      const order = build === next ? ORDER : ORDER.toReversed()
      for (const [index, name] of order.entries()) {
        test.signal.throwIfAborted()
        this.stage = `after ${name} changed to ${build.name}`
        await servers.replace(name, build)
        await servers.waitUntilHealthy()

        // Each client gets its turn in each region.
        const [finishNextStage] = await Promise.all([
          index % 2 === 0 ? this.#beginStage(next, previous) : this.#beginStage(previous, next),
          finishStage(),
          ...longGames.map((game) => game.playThrough(servers.urls)),
        ])
        finishStage = finishNextStage
        await this.#checkServers()
      }
    }

    this.#isOver = true
    await Promise.all([visits, finishStage(), ...longGames.map((game) => game.finish())])
    await this.#checkServers()
  }

  /**
   * Has a player in eu and a player in us start matches in every way.
   * Resolves to a function that finishes them after the next replacement.
   */
  async #beginStage(euClient: Build, usClient: Build): Promise<() => Promise<void>> {
    const { servers, players } = this.#deps
    const pair = await this.#addPair(euClient, usClient)
    const [inEu, inUs] = pair

    const invitation = await players.createLobby(inUs, 'async')
    const games = [await players.queue(pair, 'async'), await players.queue(pair, 'live')]
    await Promise.all(games.map((game) => game.playThrough(servers.urls)))

    return async () => {
      await Promise.all(games.map((game) => game.finish()))

      const invited = await players.joinLobby(invitation, inEu)
      const hosted = await players.joinLobby(await players.createLobby(inEu, 'live'), inUs)
      await Promise.all([invited.finish(), hosted.finish()])

      await players.expectEndedMatches(pair, 4)
      await players.exit(pair)
    }
  }

  /** Keeps starting sessions, joining the queue and playing short matches, also while a server is down. */
  async #keepVisiting(): Promise<void> {
    const { players, previous, next } = this.#deps
    while (!this.#isOver) {
      const pair = await Promise.all([players.add(previous), players.add(next)])
      await (await players.queue(pair, 'live')).finish()
      await players.exit(pair)
    }
  }

  #addPair(euClient: Build, usClient: Build): Promise<Pair> {
    const { players } = this.#deps
    return Promise.all([players.addIn(euClient, 'eu'), players.addIn(usClient, 'us')])
  }

  async #checkServers(): Promise<void> {
    const { servers } = this.#deps
    expect(servers.logged('error')).toEqual([])
    await servers.expectNoDiscards()
  }
}
