// Main and one region as real processes. The time limits are tested on virtual time, in test/backend/regions.
import { afterAll, describe, expect, it } from '@jest/globals'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { type Running, runGamemesh } from '../../../e2e/gamemesh-process.ts'

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-failover-'))
const started: Running[] = []

async function kill(server: Running): Promise<void> {
  server.signal('SIGKILL')
  await server.finished
}

afterAll(async () => {
  await Promise.all(started.map(kill))
  rmSync(folder, { recursive: true })
})

async function serve(port: number, variables: Record<string, string> = {}): Promise<Running> {
  const environment = {
    HOST: '127.0.0.1',
    PORT: String(port),
    STORAGE: 'embedded',
    DATA_DIR: join(folder, 'data'),
    FAILOVER_AFTER_SECONDS: '2',
    ...variables,
  }
  const server = runGamemesh(['serve'], { folder, environment })
  started.push(server)
  await eventually('ready', async () => (await fetch(`http://127.0.0.1:${port}/ready`)).ok || undefined)
  return server
}

describe('when the only region is killed', () => {
  it('[DRAIN-6] its sessions move to a main server that starts after its lease has expired', async () => {
    const port = await freePorts(2)
    const url = `http://127.0.0.1:${port}`
    const call = async (path: string, body?: object) => {
      const headers = { 'content-type': 'application/json' }
      const response = await fetch(
        url + path,
        body && { method: 'POST', headers, body: JSON.stringify(body) },
      )
      return (await response.json()) as { region: string; session_id: string; status: string }
    }
    const main = await serve(port)
    const eu = await serve(port + 1, { REGION: 'eu', MAIN_SERVER_URL: url })
    let users = 0
    const session = await eventually('a session starts in eu', async () => {
      const created = await call('/game/start', { user_id: `user-${users++}` })
      return created.region === 'eu' ? created : undefined
    })
    await Promise.all([kill(eu), kill(main)])
    await new Promise((resolve) => setTimeout(resolve, 21_000))

    await serve(port)
    const moved = await eventually('the session leaves eu', async () => {
      const found = await call(`/game/sessions/${session.session_id}`)
      return found.region === 'eu' ? undefined : found
    })
    expect(moved).toMatchObject({ region: 'main', status: 'active' })
  })
})
