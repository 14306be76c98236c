import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../ports.ts'
import { readProjectFile } from '../project-files.ts'
import { ServerProcess } from '../server-process.ts'
import { createGame } from './generated-game.ts'
import { type Tab, waitForText } from './other-browsers.ts'

export interface SoloMatch {
  readonly url: string
  readonly dataDir: string
  /** Kills the server, starts it again after `ms`, and resolves when it is ready. */
  outage(ms: number): Promise<void>
}

/** Creates the starter with its original queue, in which a lone player gets the computer. */
export async function createSoloGame(folder: string): Promise<void> {
  await createGame(folder)
  writeFileSync(join(folder, 'queues.json'), readProjectFile('template/queues.json'))
}

/** Starts a server with its own store, opens the game in the tab, and waits for the player's first turn. */
export async function startSoloMatch(
  cleanup: AsyncDisposableStack,
  folder: string,
  tab: Tab,
): Promise<SoloMatch> {
  const port = String(await freePorts(1))
  const env = { HOST: '127.0.0.1', PORT: port, DATA_DIR: `data.${port}` }
  const start = () => new ServerProcess({ name: port, folder, args: ['--env-file=.env', 'server.ts'], env })
  let server = start()
  cleanup.defer(() => server.kill())
  await server.waitUntilReady()

  await tab.goto(server.url)
  await waitForText(tab, '#status', /Your turn/)

  return {
    url: server.url,
    dataDir: env.DATA_DIR,
    async outage(ms) {
      await server.kill()
      await waitForText(tab, '#connection', /Reconnecting/)
      await sleep(ms)
      server = start()
      await server.waitUntilReady()
    },
  }
}
