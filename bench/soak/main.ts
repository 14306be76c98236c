// `npm run bench -- soak [--minutes 20]` checks that servers forget the players who have left.
import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { request } from 'undici'
import { MAX_CACHED_TOKENS } from '../../src/backend/auth/player-tokens.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import { QUEUES } from '../../test/support/load/deployment.ts'
import { atLeast, type Check, formatChecks, meetsTargets, report } from '../load/scenario.ts'
import { playerToken } from '../load/timed-play/arena.ts'
import { parsePositiveInteger } from '../options.ts'
import { addGameRegion, createMany, GAME_SETTINGS } from '../play/players.ts'
import { Cluster } from '../../test/support/load/server-cluster.ts'
import { liveHeapBytes } from '../../test/support/load/server-usage.ts'
import { checkHeapGrowth, type HeapSample } from './heap-growth.ts'
import { AWAY_SECONDS, Visits } from './visits.ts'

const MIB = 2 ** 20
const SAMPLE_SECONDS = 10
/** Longer than any visit. */
const LAST_VISITS_MS = 20_000
const SETTINGS = {
  ...GAME_SETTINGS,
  SESSION_TTL_SECONDS: '30',
  MATCH_QUEUES: {
    cards: { ...QUEUES.duel, rules: join(import.meta.dirname, 'rules.ts'), away_seconds: AWAY_SECONDS },
  },
}

async function soak(minutes: number): Promise<Check[]> {
  await using cluster = new Cluster(tmpdir(), { STORAGE: 'embedded' })
  const main = await cluster.addServer(SETTINGS)
  const eu = await addGameRegion(cluster, main, 'eu', SETTINGS)
  const us = await addGameRegion(cluster, main, 'us', SETTINGS)
  for (const server of [main, eu, us]) await fillTokenCache(server)

  const visits = new Visits([eu, us])
  const { counts } = visits
  // The main server matches every player, and each regional server has half of them.
  const heapChecks = await Promise.all([
    watchHeap(main, minutes, () => 2 * counts.started),
    watchHeap(eu, minutes, () => counts.started),
    watchHeap(us, minutes, () => counts.started),
  ])
  visits[Symbol.dispose]()
  await sleep(LAST_VISITS_MS)

  return [
    report('Players', 2 * counts.started),
    report('Dropped sockets', counts.droppedSockets),
    atLeast('Visits that finished without an error', (100 * counts.finished) / counts.started, 99.9, '%'),
    ...heapChecks.flat(),
  ]
}

/** The players alone would take longer than the run to fill this cache, which looks like a leak. */
async function fillTokenCache({ url }: ServerProcess): Promise<void> {
  await createMany(MAX_CACHED_TOKENS, async () => {
    const userId = randomUUID()
    const headers = { authorization: `Bearer ${playerToken(userId)}` }
    const { body } = await request(`${url}/game/players/${userId}`, { headers })
    await body.dump()
  })
}

async function watchHeap(
  server: ServerProcess,
  minutes: number,
  countPlayers: () => number,
): Promise<Check[]> {
  const name = server.env['REGION'] ?? 'main'
  const samples: HeapSample[] = []

  for (let seconds = SAMPLE_SECONDS; seconds <= minutes * 60; seconds += SAMPLE_SECONDS) {
    await sleep(SAMPLE_SECONDS * 1_000)
    const bytes = await liveHeapBytes(server)
    samples.push({ players: countPlayers(), bytes })
    if (seconds % 60 === 0)
      console.error(`  minute ${seconds / 60}, ${name}: ${(bytes / MIB).toFixed(2)} MiB`)
  }

  const heapMiB = (index: number) => (samples.at(index)?.bytes ?? Number.NaN) / MIB
  return [
    report(`${name}: heap halfway`, heapMiB(samples.length / 2), ' MiB'),
    report(`${name}: heap at the end`, heapMiB(-1), ' MiB'),
    checkHeapGrowth(name, samples),
  ]
}

const { values } = parseArgs({ options: { minutes: { type: 'string', default: '20' } } })
const checks = await soak(parsePositiveInteger('--minutes', values.minutes))
console.log(formatChecks(checks))
// The clients of a stuck visit would reconnect forever.
process.exit(meetsTargets(checks) ? 0 : 1)
