import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'

const cluster = new ProcessCluster()
let main: ServerProcess
let us: ServerProcess

beforeAll(async () => {
  ;({ main, us } = await cluster.addLocalServers())
})

afterAll(() => cluster.close())

function run(command: string) {
  return cluster.run(['regions', ...command.split(' ')])
}

async function startIn(region: string, userId: string): Promise<void> {
  await eventually(`${region} accepts a session`, async () => {
    const response = await fetch(
      `http://127.0.0.1:${main.port + ['main', 'eu', 'us'].indexOf(region)}/game/start`,
      {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ user_id: userId }),
      },
    )
    return response.ok
  })
}

/**
 * A server that is frozen during a write keeps the folder's lock. A command in this process would wait for it forever.
 */
async function freezeMainBetweenWrites(): Promise<void> {
  await eventually('eu can write while main is frozen', async () => {
    main.freeze()
    const response = await fetch(`http://127.0.0.1:${main.port + 1}/game/players/probe`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ score: Date.now() }),
    }).catch(() => undefined)

    if (!response?.ok) main.resume()
    return response?.ok
  })
}

describe('gamemesh regions', () => {
  it('[CLI-27] drains a region, waits until it is empty, and undrains it', async () => {
    await startIn('eu', 'ann')
    const table = /^REGION +STATUS +SERVERS +SESSIONS +CAPACITY\neu +available +1 +[1-9] +-\nmain +available/
    await eventually('the session is listed', async () => {
      expect(await run('list')).toMatchObject({ status: 0, stdout: expect.stringMatching(table), stderr: '' })
      return true
    })

    expect(await run('drain eu --wait')).toMatchObject({
      status: 0,
      stdout: 'Region eu is drained and has no active sessions.\n',
    })
    expect(JSON.parse((await run('list --json')).stdout).regions).toContainEqual({
      region: 'eu',
      status: 'draining',
      drained: true,
      servers: 1,
      active_sessions: 0,
    })
    expect(JSON.parse((await run('undrain eu --json')).stdout)).toMatchObject({
      region: 'eu',
      drained: false,
    })
  })

  it('[CLI-27] --wait fails after --timeout if no other region can accept the sessions', async () => {
    await startIn('us', 'bob')
    const setDrained = (region: string, method: string) =>
      fetch(`${main.url}/api/regions/${region}/drain`, { method })
    await Promise.all(['main', 'eu'].map((region) => setDrained(region, 'POST')))
    const result = await run('drain us --wait --timeout 100ms')
    await Promise.all(['main', 'eu', 'us'].map((region) => setDrained(region, 'DELETE')))
    expect(result).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining('timed out with') })
  })

  it("[CLI-27] a drain request to a regional server fails with an error that includes main's URL", async () => {
    const { status, stderr } = await run(`drain eu --url http://127.0.0.1:${main.port + 1}`)
    expect([status, stderr]).toEqual([1, expect.stringContaining(`such as ${main.url}\n`)])
  })

  it('[CON-42] removes a region only after its servers have stopped', async () => {
    expect(await run('remove us')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('still has a live server'),
    })
    await us.kill()
    try {
      await eventually('us is removed', async () =>
        (await run('remove us')).stdout.startsWith('Region us was removed'),
      )
      const doctor = await cluster.run(['doctor'])
      expect(doctor.stdout).toMatch(/ok +eu at/)
      expect(doctor.stdout).not.toMatch(/\bus at/)
    } finally {
      us = await cluster.addServer(us.env)
    }
    await eventually('us is listed again', async () => /\nus +available/.test((await run('list')).stdout))
  })

  it('[CLI-27] exits with status 3 for an unknown region', async () => {
    const { status, stderr } = await run('drain mars')
    expect([status, stderr]).toEqual([3, expect.stringContaining('the known regions are eu, main, us')])
  })

  it('[CLI-27] uses a regional server while main does not respond', async () => {
    await freezeMainBetweenWrites()
    const listed = await run('list').finally(() => main.resume())
    expect(listed).toMatchObject({ status: 0, stdout: expect.stringMatching(/^eu +\w+ +1 /m) })
    await eventually('main and eu see all servers again', async () => {
      const views = await Promise.all(
        [main.port, main.port + 1].map(async (port) =>
          (await fetch(`http://127.0.0.1:${port}/api/regions/status`)).text(),
        ),
      )
      return views.every((view) => view.match(/"available"/g)?.length === 3)
    })
  })
})
