import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from '@jest/globals'
import { connect, loginAsGuest } from '#src/client/index.ts'
import { ProcessCluster, type Settings } from './cluster.ts'

/** Returns a function that writes a rules module and its queue to a temporary folder, and returns the module's path. */
export function useProjects(): (source: string, queue?: object) => string {
  const folders: string[] = []
  afterAll(() => {
    for (const folder of folders) rmSync(folder, { recursive: true })
  })

  return (source, queue) => {
    const folder = mkdtempSync(join(tmpdir(), 'gamemesh-testing-'))
    folders.push(folder)

    const game = { teams: 2, team_size: 1, rules: './rules.ts', ...queue }
    writeFileSync(join(folder, 'queues.json'), JSON.stringify({ game }))
    writeFileSync(join(folder, 'rules.ts'), source)
    return join(folder, 'rules.ts')
  }
}

/** Runs the `server.ts` of a copy of the starter, and starts a guest's session. */
export async function joinAsGuest(folder: string, settings: Settings = {}) {
  await using stack = new AsyncDisposableStack()
  const defaults = { MATCH_QUEUES: join(folder, 'queues.json'), GAME_DIR: '', PLAYER_KEY: randomUUID() }
  const cluster = stack.use(new ProcessCluster(defaults, { script: join(folder, 'server.ts') }))
  const server = await cluster.addServer(settings)

  const { userId, token } = await loginAsGuest(server.url)
  const client = await connect(server.url, { token })
  const session = stack.adopt(await client.start(userId), (held) => held.disconnect())
  return Object.assign(stack.move(), { server, session, userId })
}

/** Also lets that guest start a lobby of the queue `duel` alone. */
export async function playAlone(folder: string, settings: Settings = {}) {
  await using stack = new AsyncDisposableStack()
  const { server, session } = stack.use(await joinAsGuest(folder, settings))
  const match = await session.createLobby('duel')
  await match.start()
  return Object.assign(stack.move(), { server, match })
}
