// CI has no Godot. These tests read the example's source, and replay what it sends against real servers.
// `npm run test:engines` runs the example itself.
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { matchResponse, ticketResponse } from '../../../../src/backend/schemas/match.ts'
import { CLOSE, rejectedMessage } from '../../../../src/backend/live/protocol.ts'
import { InProcessCluster, type InProcessServer } from '../../../support/cluster.ts'
import { sendWithRetries } from '../../../support/waiting-player.ts'
import { FeedClient } from '../backend/live-server.ts'

type Fields = Readonly<Record<string, unknown>>

interface EngineFile {
  /** The path and body of each POST, in source order. */
  readonly requests: readonly (readonly [path: string, body: Fields])[]
  readonly messages: readonly Fields[]
  /** The parts of the live feed's path before and after the session ID. */
  readonly live: readonly string[]
  /** The field names and message types that the example expects from the server. */
  readonly reads: readonly string[]
  /** The fields that the example reads from a ticket or its match. */
  readonly ticketFields: readonly string[]
  /** The code that handles each close code. */
  readonly onClose: Readonly<Record<string, string>>
  /** Whether the example tries the exit on every server, including servers in other regions. */
  readonly exitsAnywhere: boolean
  /** The ticket statuses that the example documents. */
  readonly ticketStatuses: readonly string[]
  /** Whether the function that retries requests gives up after a cooldown. */
  readonly stopsOnCooldown: boolean
  /** Whether the example sends `unreachable` in a loop with a pause. */
  readonly repeatsReports: boolean
}

const VALUES: Fields = { user_id: 'ann', score: 1500, write: 1, players: 'top', token: 'unchecked' }

const fileOf = (path: string) =>
  readFileSync(new URL(`../../../../examples/${path}`, import.meta.url), 'utf8')
const all = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, ...groups]) => groups)

const documentedStatuses = (text: string) =>
  all(/is ("waiting".*?)\./.exec(text)?.[1] ?? '', /"(\w+)"/g).flat()

const byCode = (branches: string[][]) =>
  Object.fromEntries(
    branches.flatMap(([codes = '', body = '']) => codes.split(/\D+/).map((code) => [code, body])),
  )

/** Requests and messages are dictionaries, as in `_send({"type": "ping"})`. */
function godotFile(): EngineFile {
  const text = fileOf('godot/gamemesh.gd')
  const read = (dictionary: string): Fields =>
    JSON.parse(
      dictionary.replace(
        /"(\w+)": [\w.]+/g,
        (_, name) => `"${name}": ${JSON.stringify(VALUES[name] ?? null)}`,
      ),
    )
  return {
    requests: all(text, /_request\(HTTPClient\.METHOD_POST, "(\S+)", (\{.*?\})\)/g).map(
      ([path = '', body = '']) => [path, read(body)],
    ),
    messages: all(text, /_send\((\{.*?\})\)/g).map(([message = '']) => read(message)),
    live: /(\/game[^"%]*)%s([^"]*)"/.exec(text)?.slice(1) ?? [],
    reads: [
      ...all(text, /\b(?:message|state|response|region|player|_session)\.([a-z_]+)\b(?!\()/g).flat(),
      ...all(text, /^\t\t"(\w+)":$/gm).flat(),
    ],
    ticketFields: [
      ...all(text, /ticket\.([a-z_]+)\b(?!\()/g).flat(),
      ...all(text, /ticket\.get\("(\w+)", \{\}\)\.get\("(\w+)"/g).flat(),
    ],
    onClose: byCode(all(text, /^\t\t([\d, ]+):\n((?:\t\t\t.*\n)+)/gm)),
    exitsAnywhere:
      /_request\(.*"\/game\/exit"/.test(text) &&
      /while true:\n.*_urls\(\)\[0\](?:\n.+)+_mark_failed\(url\)/.test(text) &&
      /func _urls(?:.*\n){2}.*_region_urls\.values/.test(text),
    ticketStatuses: documentedStatuses(text),
    stopsOnCooldown: /if code == "cooldown" or .*:\n\t+return /.test(text),
    repeatsReports: /while .*_reporting == loop.*\n.*await _call.*(?:\n.+)+create_timer\(2\)/.test(text),
  }
}

const cluster = new InProcessCluster()
let main: InProcessServer

beforeAll(async () => {
  main = (await cluster.addLocalServers()).main
})

afterAll(() => cluster.close())

async function post(path: string, body: Fields): Promise<Fields> {
  const response = await fetch(main.url + path, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
  expect(response.ok).toBe(true)
  return (await response.json()) as Fields
}

it('[GAME-2] the Godot example follows the protocol', async () => {
  const { requests, messages, live, reads } = godotFile()
  const [start, exit] = requests
  if (!start || !exit) throw new Error('the file has no start or no exit')
  const session = await post(...start)
  const id = String(session['session_id'])
  expect(live).toEqual(['/game/sessions/', '/live?after=0'])
  const feed = new FeedClient(main.url, id)
  const first = await feed.next('session')
  expect(new Set(messages.map(({ type }) => type))).toEqual(new Set(['ping', 'score', 'token', 'watch']))
  feed.sendJson({ type: 'score', score: 0, write: 0 })
  await feed.next('saved')
  for (const message of messages) feed.sendJson(message)
  await feed.next('pong')
  await feed.next('saved', ({ write }) => write === VALUES['write'])
  const { players } = await feed.next('players', (message) =>
    (message['players'] as Fields[]).some(({ score }) => score !== 0),
  )
  expect(players).toMatchObject([{ id: VALUES['user_id'], score: VALUES['score'] }])
  const rivalUrl = `${main.url}/game/players/rival`
  await sendWithRetries('PUT', rivalUrl, { score: 1 })
  await feed.next('players', (message) =>
    (message['players'] as Fields[]).some((one) => one['id'] === 'rival'),
  )
  await fetch(rivalUrl, { method: 'DELETE' })
  await feed.next('players', (message) => 'removed' in message)
  await sendWithRetries('PUT', `${main.url}/game/players/ann/ticket`, { queue: 'duel', lobby: 'new' })
  const { match } = await feed.next('ticket', ({ status }) => status === 'matched')
  const matchPath = `/game/matches/${Object(match).match_id}`
  await sendWithRetries('PUT', `${main.url}/game/players/bob/ticket`, { lobby: Object(match).code })
  await post(`${matchPath}/start`, { user_id: 'ann' })
  await feed.next('match', (message) => Object(message['match']).status === 'running')
  await sendWithRetries('PUT', `${main.url}${matchPath}/state`, { state_version: 0, state: 1 })
  await feed.next('state')
  const [path, body] = exit
  expect(Object.keys(body)).toEqual(['session_id'])
  expect(await post(path, { session_id: id })).toMatchObject({ status: 'exited' })
  expect(await feed.ended).toMatch(/^1000 /)
  const regionList = (await (await fetch(`${main.url}/game/regions`)).json()) as Fields
  const rejection = JSON.parse(rejectedMessage(1, 'forbidden')) as Fields
  const known = [regionList, rejection, first, ...feed.messages, ...(players as Fields[])].flatMap(
    (message) => [...Object.keys(message), message['type']],
  )
  expect(reads).toEqual(expect.arrayContaining(['session', 'ticket', 'match', 'state', 'saved', 'players']))
  expect(reads.filter((name) => !known.includes(name))).toEqual([])
})

describe('the source of the Godot example', () => {
  const file = godotFile()
  const { onClose, exitsAnywhere, ticketFields } = file

  it('[GAME-2] reads only ticket and match fields that the API defines', () => {
    const defined = Object.keys({ ...ticketResponse.shape, ...matchResponse.shape })
    expect(ticketFields).toEqual(expect.arrayContaining(['number', 'version', 'match_id']))
    expect(defined).toEqual(expect.arrayContaining([...ticketFields]))
  })

  it('[GAME-2] stops after a final close code, and waits after 4429', () => {
    expect(onClose).toMatchObject({
      [CLOSE.invalid]: expect.stringMatching(/end\("rejected"\)/i),
      [CLOSE.forbidden]: expect.stringMatching(/end\("rejected"\)/i),
      [CLOSE.sessionNotFound]: expect.stringMatching(/end\("rejected"\)/i),
      [CLOSE.replaced]: expect.stringMatching(/end\("replaced"\)/i),
      [CLOSE.tooManyMessages]: expect.stringContaining('2_000'),
    })
  })

  it('[GAME-2] sends the exit to any server', () => {
    expect(exitsAnywhere).toBe(true)
  })

  it('[GAME-2] documents every ticket status', () => {
    expect(new Set(file.ticketStatuses)).toEqual(new Set(ticketResponse.shape.status.options))
  })

  it('[MATCH-104] does not retry during a cooldown, and repeats an unreachable report', () => {
    expect(file).toMatchObject({ stopsOnCooldown: true, repeatsReports: true })
  })
})

it('[GAME-2] the Godot example fetches the status after close code 1000, because Godot drops the last message', () => {
  expect(godotFile().onClose[CLOSE.ended]).toContain('_fetch_final_status()')
})
