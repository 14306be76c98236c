// Runs the script for a new season in docs/build/scores.md.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { mapConcurrently } from '#src/backend/storage/cassandra/connection/call.ts'
import { emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { readProjectFile } from '#support/project-files.ts'

const DELETES_BEFORE_CRASH = 50

const CRASH = `
  import { subscribe } from 'node:diagnostics_channel'
  let deletes = 0
  subscribe('http.client.request.created', ({ request }) => {
    if (request.method === 'DELETE' && ++deletes > ${DELETES_BEFORE_CRASH}) process.exit(7)
  })
`

async function checkSeasonReset(url: string, token: string, players: number): Promise<void> {
  const [script] =
    /^\/\/ reset-season\.mjs\n.*?(?=^```)/ms.exec(readProjectFile('docs/build/scores.md')) ?? []
  const runScript = (prelude = '') =>
    promisify(execFile)(process.execPath, ['--input-type=module', '--eval', `${prelude}\n${script}`], {
      env: { ...process.env, SERVER_URL: url, OPERATOR_TOKEN: token },
    })

  async function send(path: string, method = 'GET', body?: object) {
    const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' }
    const sent = request(url, { method, path, headers }).end(body && JSON.stringify(body))
    const [response] = await once(sent, 'response')
    return { status: response.statusCode, body: JSON.parse(await text(response)) }
  }

  async function listScores() {
    const scores = new Map<string, number>()
    let query = ''
    do {
      const { body } = await send(`/api/scores${query}`)
      for (const { id, score } of body.scores) scores.set(id, score)
      query = body.next_cursor ? `?cursor=${body.next_cursor}` : ''
    } while (query)
    return scores
  }

  // The scores are negative, zero and positive, and the IDs need escaping in a URL.
  const saved = new Map(Array.from({ length: players }, (_, index) => [`zoë/${index}?`, index - players / 2]))
  saved.set('.', 1).set('..', 2)
  await mapConcurrently([...saved], 20, ([id, score]) =>
    send(`/game/players/${encodeURIComponent(id)}`, 'PUT', { score }),
  )
  expect(await listScores()).toEqual(saved)
  expect(await send(`/api/scores?cursor=${'eHh4'.repeat(1_000)}`)).toMatchObject({
    status: 400,
    body: { code: 'invalid_request' },
  })

  await expect(runScript(CRASH)).rejects.toMatchObject({ code: 7 })
  expect((await listScores()).size).toBeGreaterThanOrEqual(players - DELETES_BEFORE_CRASH)

  await runScript()
  expect(await listScores()).toEqual(new Map())
  expect((await send('/game/players')).body).toEqual({ players: [] })
}

// Even after the crash, the scores take several pages. Cassandra returns at least one page for each of 16 token ranges.
it.each([
  { store: 'embedded', players: 1_100 },
  { store: 'cassandra', players: 200 },
])(
  '[PLAYER-1980, PLAYER-1981] the script deletes every score when it is run again after a crash ($store)',
  async ({ store, players }) => {
    await using stack = new AsyncDisposableStack()
    const keyspace = store === 'cassandra' ? await emptyKeyspace() : undefined
    stack.defer(() => keyspace?.drop())
    const cluster = stack.use(new InProcessCluster({ ...keyspace?.env }))
    const { url } = await cluster.addServer()

    await checkSeasonReset(url, await cluster.operatorToken(), players)
  },
)
