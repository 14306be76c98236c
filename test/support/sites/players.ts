import { on } from 'node:events'
import { join } from 'node:path'
import { BackgroundProcess } from '../server-process.ts'
import { addressOf, type Site } from './addresses.ts'
import type { Commands } from './player-process.ts'
import { type Rig, SERVERS } from './rig.ts'
import { atAddress } from './site-process.ts'

const ENTRY = join(import.meta.dirname, 'player-process.ts')
const COMMAND_TIMEOUT_MS = 240_000

/** Controls the players who live near one site. They know the addresses of all servers, and main's comes first. */
export class Players implements AsyncDisposable {
  readonly site: Site
  readonly #process: BackgroundProcess
  #lastId = 0

  static async start(rig: Rig, site: Site): Promise<Players> {
    const options = await atAddress(addressOf(site, 'player'), {
      name: `players-${site}`,
      args: [ENTRY, ...SERVERS.map((name) => rig.url(name))],
      folder: rig.folder,
    })
    return new Players(site, new BackgroundProcess(options))
  }

  private constructor(site: Site, process: BackgroundProcess) {
    this.site = site
    this.#process = process
  }

  async call<Name extends keyof Commands>(
    name: Name,
    ...args: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    const { child } = this.#process
    const id = ++this.#lastId
    const replies = on(child, 'message', { close: ['exit'], signal: AbortSignal.timeout(COMMAND_TIMEOUT_MS) })
    child.send({ id, name, args })
    for await (const [reply] of replies) {
      if (reply.id !== id) continue
      if (reply.error !== undefined) throw new Error(`${name} failed in ${this.site}: ${reply.error}`)
      return reply.result
    }
    throw new Error(`the players in ${this.site} exited:\n${this.#process.logTail()}`)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#process.kill()
  }
}
