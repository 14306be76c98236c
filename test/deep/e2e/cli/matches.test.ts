import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { startStudioCluster, type StudioCluster } from '#support/studio-cluster.ts'

let cluster: StudioCluster

beforeAll(async () => {
  cluster = await startStudioCluster()
})

afterAll(() => cluster.close())

const run = (...args: string[]) => cluster.run('matches', ...args)
const failure = (status: number, message: string) => ({
  status,
  stdout: '',
  stderr: expect.stringContaining(message),
})
const showUntil = (id: string, text: string) =>
  eventually(`the output contains ${text}`, async () => {
    const { stdout } = await run('show', id)
    return stdout.includes(text) ? stdout : undefined
  })

it("[MATCH-110] lists the recent matches and a player's history, and shows how a match ended", async () => {
  const first = await cluster.play('ranked', 'ann/1 & co', 'bob')
  await cluster.send('POST', `matches/${first}/leave`, { user_id: 'bob' })
  await cluster.finish(first, { winner: '\u202Eann' })
  const second = await cluster.play('duel', 'ann/1 & co', 'cat')

  const history = await run('list', '--user', 'ann/1 & co')
  expect(history.stdout.split('\n').map((line) => line.split(/ {2,}/))).toEqual([
    ['MATCH', 'QUEUE', 'REGION', 'STARTED', 'STATUS', 'DEADLINE', 'TURN'],
    [second, 'duel', 'main', expect.any(String), 'running', '-', '-'],
    [first, 'ranked', 'main', expect.any(String), 'ended (finished)', '-', '-'],
    [''],
  ])
  expect(JSON.parse((await run('list', '--json')).stdout).matches.slice(0, 2)).toMatchObject([
    { match_id: second, status: 'running' },
    { match_id: first, status: 'ended' },
  ])
  expect(await run('list', '--user', 'nobody')).toMatchObject(failure(0, 'no matches found'))

  const shown = await showUntil(first, 'delivered')
  expect(shown.replaceAll(/\S+:\d\dZ/g, 'TIME').split('\n')).toEqual([
    `Match:    ${first}`,
    'Queue:    ranked',
    'Status:   ended (finished)',
    'Region:   main',
    expect.stringMatching(/^Team 1: {3}(ann\/1 & co|bob)$/),
    expect.stringMatching(/^Team 2: {3}(ann\/1 & co|bob)$/),
    'Left:     bob',
    'Started:  TIME',
    'Epoch 1:  TIME in main, not allocated',
    'Epoch 2:  TIME in main, allocated',
    'Ended:    TIME',
    'Result:   {"winner":"\\u202eann"}',
    'Webhook:  delivered',
    '',
  ])
})

it('[MATCH-111] fails a match over, and ends it while it waits for capacity', async () => {
  const id = await cluster.play('scarce', 'dan', 'eve')
  const failedOver = await run('failover', id, '--json')
  expect(JSON.parse(failedOver.stdout)).toMatchObject({ status: 'placing', epoch: 3 })
  await showUntil(id, 'placing (waiting for capacity)')
  expect(await run('failover', id)).toMatchObject(failure(1, 'only a running match can fail over'))
  expect((await run('end', id)).stdout).toMatch(/ended \(finished\)\n.*Result: +null\nWebhook: +pending\n$/s)
})

it('[MATCH-111] does not change a match without a token that can write', async () => {
  const id = await cluster.play('ranked', 'fay', 'gus')
  const readOnly = (await cluster.run('token', 'support', '--read')).stdout.trim()
  expect(await run('end', id, '--token', readOnly)).toMatchObject(failure(4, 'read-only'))
  expect(await run('failover', id, '--url', cluster.url)).toMatchObject(failure(4, 'requires a token'))
  expect(await cluster.send('GET', `matches/${id}`)).toMatchObject({ status: 'running', epoch: 2 })
})

it('[MATCH-110, MATCH-111] explains an invalid ID, an unknown match and a match without a game server', async () => {
  const id = await cluster.play('duel', 'hal', 'ivy')
  expect(await run('show', '../players/hal')).toMatchObject(failure(2, 'is not a match ID'))
  expect(await run('end', crypto.randomUUID())).toMatchObject(failure(3, 'was not found'))
  expect(await run('failover', id)).toMatchObject(failure(1, 'has no game server'))
})

it('[MATCH-110, MATCH-111] finds a lobby by its code, shows why its start failed, and ends it', async () => {
  const { id, code } = await cluster.openLobby('full', 'jan', 'kim')
  await cluster.send('POST', `matches/${id}/start`, { user_id: 'jan' })
  const shown = await showUntil(code.toLowerCase(), 'Start error')
  expect(shown.split('\n', 7).map((line) => line.split(/: +/)[1])).toEqual([
    id,
    'full',
    'lobby',
    'main',
    `code ${code}`,
    'jan',
    'no_capacity',
  ])
  expect(await run('failover', code)).toMatchObject(failure(1, 'its status is lobby'))
  expect((await run('end', code)).stdout).toMatch(/Status: +ended/)
})

it('[MATCH-110, MATCH-111] shows that backfill is open, and ends a match with rules', async () => {
  const { id } = await cluster.openLobby('cards', 'lea', 'max')
  await cluster.send('POST', `matches/${id}/start`, { user_id: 'lea' })
  expect((await run('show', id)).stdout).toMatch(/Status: +running\n.*Backfill: +open\n/s)
  expect((await run('end', id)).stdout).toMatch(/Status: +ended(?!.*Backfill)/s)
})

it("[MATCH-990] lists a player's asynchronous matches with the turn and the deadline, next to a live one", async () => {
  const mine = await cluster.openLobby('daily', 'ola', 'pat')
  const theirs = await cluster.openLobby('daily', 'pat', 'ola')
  const { match: lobby } = await cluster.send('PUT', 'players/ola/ticket', { queue: 'daily', lobby: 'new' })
  const live = await cluster.play('duel', 'ola', 'quin')

  const time = expect.stringMatching(/^\d{4}-.*Z$/)
  const { stdout } = await run('list', '--user', 'ola')
  expect(
    stdout
      .split('\n')
      .slice(1, -1)
      .map((line) => line.split(/ {2,}/)),
  ).toEqual([
    [mine.id, 'daily (async)', 'main', time, 'running', time, 'ola'],
    [theirs.id, 'daily (async)', 'main', time, 'running', time, 'pat'],
    [live, 'duel', 'main', time, 'running', '-', '-'],
    [lobby.match_id, 'daily (async)', 'main', '-', 'lobby', '-', '-'],
  ])

  const shown = (await run('show', mine.id)).stdout
  const timeOf = (label: string) => Date.parse(new RegExp(`^${label}: +(.+)`, 'm').exec(shown)?.[1] ?? '')
  expect(shown).toMatch(/Queue: +daily \(async\)\n.*Turn: +ola\n/s)
  expect((timeOf('Deadline') - timeOf('Started')) / 86_400_000).toBeCloseTo(1)
})
