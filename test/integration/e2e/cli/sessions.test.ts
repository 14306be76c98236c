import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { searchSessions, session } from '#src/cli/api/session-search.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const UNKNOWN_ID = '550e8400-e29b-41d4-a716-446655440000'

const cluster = new InProcessCluster({ PLAYER_KEY })
let main: InProcessServer
let token: string

beforeAll(async () => {
  main = (await cluster.addLocalServers()).main
  token = await cluster.operatorToken()
})

afterAll(() => cluster.close())

function run(args: readonly string[], environment: Record<string, string> = {}) {
  return callCli(args, { environment: { DATA_DIR: cluster.dataDir, ...environment } })
}

async function post(path: string, body: object) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const response = await fetch(main.url + path, { method: 'POST', headers, body: JSON.stringify(body) })
  return session.partial().parse(await response.json())
}

async function start(userId: string, region: string): Promise<string> {
  return (await post('/game/start', { user_id: userId, region })).session_id ?? ''
}

describe('gamemesh sessions', () => {
  it('[CLI-27] lists, shows and ends a session', async () => {
    const id = await start('alice & bob', 'eu')
    await post(`/game/sessions/${id}/relocate`, { region: 'us' })
    const listed = await run(['sessions', 'list', '--user', 'alice & bob'])
    expect(listed).toMatchObject({ status: 0, stderr: '' })
    expect(listed.stdout).toMatch(
      new RegExp(`^SESSION +STATUS +REGION +STARTED +USER\n${id} +active +us +\\S+Z +alice & bob\n$`),
    )
    expect((await run(['sessions', 'show', id])).stdout).toMatch(
      /^Region: +us\n.*\nRelocated: +\S+ from eu to us\n$/m,
    )

    const ended = await run(['sessions', 'end', id, '--json'])
    expect(JSON.parse(ended.stdout)).toMatchObject({ session_id: id, status: 'exited' })
    expect(await run(['sessions', 'list', '--user', 'alice & bob', '--status', 'active'])).toMatchObject({
      status: 0,
      stdout: '',
      stderr: 'gamemesh: no sessions found\n',
    })
  })

  it('[CLI-27] filters by region, and prints the cursor of the next page', async () => {
    const ids = [await start('page 1', 'eu'), await start('page 2', 'eu'), await start('page 3', 'us')]
    const first = await run(['sessions', 'list', '--region', 'eu', '--limit', '1'])
    const [, cursor = ''] = /--cursor (\S+)/.exec(first.stderr) ?? []
    const second = await run([
      'sessions',
      'list',
      '--region',
      'eu',
      '--limit',
      '1',
      '--cursor',
      cursor,
      '--json',
    ])
    const listed = `${first.stdout}${second.stdout}`.match(/[0-9a-f-]{36}/g)
    expect(listed?.toSorted()).toEqual(ids.slice(0, 2).toSorted())
  })

  it('[CLI-27] pages through all regions, newest first, without gaps or duplicates', async () => {
    // More than one API page in eu, and many sessions that start in the same millisecond.
    const ids: string[] = []
    for (let batch = 0; batch < 10; batch++) {
      const starts = Array.from({ length: 26 }, (_, n) => start(`user ${batch}.${n}`, n < 22 ? 'eu' : 'us'))
      ids.push(...(await Promise.all(starts)))
    }
    const target = { url: main.url, token: () => token }
    const search = { user: undefined, region: undefined, status: undefined }
    const all = await searchSessions(target, { ...search, limit: 1_000, cursor: undefined })
    expect(all.sessions.map(({ session_id }) => session_id)).toEqual(expect.arrayContaining(ids))
    const times = all.sessions.map(({ started_at }) => started_at)
    expect(times).toEqual(times.toSorted().toReversed())

    const paged = []
    let cursor: string | undefined
    do {
      const page = await searchSessions(target, { ...search, limit: 37, cursor })
      paged.push(...page.sessions)
      cursor = page.next_cursor
    } while (cursor !== undefined)
    expect(paged).toEqual(all.sessions)
  })

  it('[CLI-27] combines the user and region filters', async () => {
    const inEu = await start('traveler', 'eu')
    await post('/game/exit', { session_id: inEu })
    await start('traveler', 'us')
    const search = { user: 'traveler', region: 'eu', status: undefined, limit: 1, cursor: undefined }
    expect(await searchSessions({ url: main.url, token: () => token }, search)).toEqual({
      sessions: [expect.objectContaining({ session_id: inEu, status: 'exited' })],
    })
  })

  it.each([
    [`end ${UNKNOWN_ID}`, 3, 'was not found'],
    ['list --region ue', 3, 'the known regions are eu, main, us'],
    ['show ../../api/servers', 2, 'is not a session ID'],
    ['list --status exited', 2, 'requires --user'],
    ['lst', 2, 'sessions list"?'],
  ])('[CLI-27] "%s" exits with status %i', async (command, status, message) => {
    const result = await run(['sessions', ...command.split(' ')])
    expect(result).toMatchObject({ status, stdout: '', stderr: expect.stringContaining(message) })
  })

  it('[CLI-30] with a URL, uses only the token that the user provides', async () => {
    const id = await start('remote', 'us')
    const GAMEMESH_URL = `http://127.0.0.1:${main.port + 1}`
    const rejected = await run(['sessions', 'show', id], { GAMEMESH_URL })
    expect(rejected).toMatchObject({ status: 4, stderr: expect.stringContaining('GAMEMESH_TOKEN') })
    const shown = await run(['sessions', 'show', id, '--token', token], {
      GAMEMESH_URL,
      GAMEMESH_TOKEN: 'overridden',
    })
    expect(shown).toMatchObject({ status: 0, stdout: expect.stringMatching(/^User: +remote$/m) })
  })
})
