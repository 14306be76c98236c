import { expect, it, jest } from '@jest/globals'
import { ClusterFailures } from '#src/backend/console/cluster-failures.ts'
import { voidMissingMatch } from '#src/backend/matches/life-cycle.ts'
import { MAX_RULES_STATE_BYTES } from '#src/backend/matches/match-config.ts'
import type { RulesMatch } from '#src/backend/matches/match.ts'
import { describeThrown } from '#src/backend/matches/rules/calls.ts'
import { RulesFailedError } from '#src/backend/matches/rules/queue-rules.ts'
import {
  MAX_FAILURES,
  MAX_LISTED_BUGS,
  RecentFailures,
  serializeCall,
} from '#src/backend/matches/rules/recent-failures.ts'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function createServer(peers: Record<string, unknown> = {}, silent: string[] = []) {
  const { runtime, advance } = manualRuntime()
  const own = new RecentFailures(new Map(), runtime)
  const queryReports = async (_topic: string, request: object) => ({
    responses: new Map(Object.entries({ ...peers, self: cluster.respond(request) })),
    silent,
  })
  const cluster: ClusterFailures = new ClusterFailures({
    own,
    mesh: { queryReports },
    reportDiscard() {},
  })

  function fail(failure: string, ...lines: string[]): string {
    const match = { ...voidMissingMatch(crypto.randomUUID()), queue: 'q'.repeat(64) }
    const stack = lines.map((line) => `at play (${line})`).join('\n')
    own.add(
      match,
      { type: 'move', userId: 'ann', move: failure },
      new RulesFailedError('error', { failure, stack }),
    )
    return match.matchId
  }
  return { own, cluster, fail, advance, deadline: runtime.deadline(5_000) }
}

it('[FAIL-4] a flood with varying messages evicts neither another bug nor its own first match', () => {
  const { own, fail } = createServer()
  const rare = [fail('a', 'assert.ts:1', 'rules.ts:5'), fail('the summary is 300 bytes')]
  const flood = Array.from({ length: MAX_FAILURES }, (_, guest) => {
    fail(`the state is ${guest} bytes`)
    fail(`${guest} is a thrown string`)
    return fail(`no card ${guest}`, 'assert.ts:1', 'rules.ts:9')
  })

  expect(own.list()).toHaveLength(5)
  expect([...rare, ...flood].filter((id) => own.list(id).length > 0)).toEqual([
    ...rare,
    flood[0],
    // The three frequent bugs share the rest of the room.
    ...flood.slice(1 - (MAX_FAILURES - rare.length) / 3),
  ])
})

it('[FAIL-4] keeps fewer failures if their states are large, and still keeps a rare bug', () => {
  const { own, fail } = createServer()
  const rare = fail('rare', 'rules.ts:5')
  const stateJson = 'x'.repeat(MAX_RULES_STATE_BYTES)
  const flood = Array.from({ length: 100 }, (_, index) => ({ ...voidMissingMatch(`${index}`), stateJson }))
  for (const match of flood) own.add(match, { type: 'spectate' }, new Error('frequent'))

  expect(own.list(rare)).toHaveLength(1)
  expect(flood.filter(({ matchId }) => own.list(matchId).length > 0)).toHaveLength(62)
})

it('[FAIL-4] a helper that fails for many callers hides neither an earlier nor a later bug', () => {
  const { own, fail } = createServer()
  fail('earlier', 'node_modules/cards/deck.js:1', 'node_modules/cards/deck.js:9', 'rules.ts:1')
  for (let line = 10; line < 60; line++) fail('flood', 'helper.ts:1', `rules.ts:${line}`)
  fail('later', 'node_modules/cards/deck.js:1', 'node_modules/cards/deck.js:9', 'rules.ts:2')

  expect(own.list().filter(({ message }) => message !== 'flood')).toMatchObject([
    { source: 'rules.ts:1' },
    { source: 'rules.ts:2' },
  ])
})

it('[FAIL-4] a move cannot forge a source line', () => {
  const forged = '\n    at play (gamemesh-rules:1:99)'
  for (const thrown of [new Error(forged), { stack: forged }])
    expect(describeThrown(thrown).stack).not.toContain('1:99')
})

it('[FAIL-4] lists 20 bugs for a day, and their longest summaries fit in a mesh message', async () => {
  const { own, cluster, fail, advance } = createServer()
  for (let line = 0; line < 50; line++) fail('界'.repeat(600), `${'界'.repeat(200)}.ts:${line}`)
  expect(own.list()).toHaveLength(MAX_LISTED_BUGS)
  expect(Buffer.byteLength(JSON.stringify(cluster.respond({ type: 'list' })))).toBeLessThan(MAX_VALUE_BYTES)

  await advance(24 * 3_600_000 + 1)
  expect(own.list()).toEqual([])
})

it('[FAIL-3, FAIL-6] a silent or unreadable server hides no other failure, and does not block an erasure', async () => {
  const { cluster, fail, deadline } = createServer({ newer: { failures: [7] }, damaged: null }, ['frozen'])
  const id = fail('a bug', 'rules.ts:1')

  const list = await cluster.list(id, deadline)
  expect(list).toMatchObject({ failures: [{ message: 'a bug' }], unresponsive_servers: ['frozen'] })
  expect(await cluster.read(id, list.failures[0]?.bug_id ?? '', deadline)).toContain('a bug')
  await expect(cluster.erase('ann', deadline)).resolves.toBeUndefined()
})

it('[FAIL-4, FAIL-5] a failure writes nothing, logs no state or move, and does not reveal the secret', async () => {
  const { play, regional, errors, faults } = createCluster({
    rules: directRules({
      reduce(_state, event) {
        if (event.type === 'move' && event.move !== 'ok') throw new Error('a bug')
        return { state: 'hidden hand' }
      },
      view: () => null,
    }),
  })
  const match = await play('ann', 'bob')
  const { rulesSecret } = (await match.move('ann', 'ok')) as RulesMatch
  const write = jest.spyOn(faults.store, 'compareAndSet')
  await expect(match.move('ann', 'hidden bid')).rejects.toMatchObject({ code: 'rules_failed' })

  const [json] = regional.matches.recentFailures.list().map(serializeCall)
  expect(json).toMatch(/hidden bid.*hidden hand.*"random":\[\]/)
  expect(json + JSON.stringify(errors)).not.toContain(rulesSecret)
  expect(errors).toMatchObject([{ error: 'a bug' }])
  expect(JSON.stringify(errors)).not.toContain('hidden')
  expect(write).not.toHaveBeenCalled()
})

it('[FAIL-2] counts a match with players on two servers once', async () => {
  const { play, connect, connectToMain, advance, main, regional } = createCluster()
  await play('ann', 'bob')
  connectToMain('ann')
  connect('bob')
  await advance(3_000)
  expect([main, regional].map(({ matches }) => matches.localMatches.countInPlay())).toEqual([1, 0])
})
