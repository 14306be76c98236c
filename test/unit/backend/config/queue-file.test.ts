import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { afterAll, describe, expect, it } from '@jest/globals'
import { loadConfig, tryLoadConfig } from '#src/backend/config/server-config.ts'
import { queueDigest } from '#src/backend/matchmaking/queue-digests.ts'

const directory = mkdtempSync(join(tmpdir(), 'gamemesh-queues-'))
const MATCH_QUEUES = join(directory, 'queues.json')
const DUEL = { teams: 2, team_size: 1 }

afterAll(() => rmSync(directory, { recursive: true }))

function environmentWith(content: unknown) {
  writeFileSync(MATCH_QUEUES, typeof content === 'string' ? content : JSON.stringify(content))
  return { MATCH_QUEUES, MATCH_WEBHOOK_SECRET: Buffer.alloc(32, 'secret').toString('base64') }
}

function errorsFor(environment: Record<string, string>): string[] {
  const result = tryLoadConfig(environment)
  return result.ok ? [] : result.problems.map(({ source, message }) => `${source}: ${message}`)
}

describe('the MATCH_QUEUES file', () => {
  it('[MATCH-20] needs only teams and team_size', () => {
    const { queues } = loadConfig(environmentWith({ squads: { teams: 2, team_size: 5 } })).getSecrets()
    expect(queues?.get('squads')).toEqual({
      name: 'squads',
      digest: expect.any(String),
      teams: 2,
      teamSize: 5,
      minPlayers: 10,
      skill: [100, 600],
      latencyMs: [60, 160],
      widenMs: 30_000,
      timeoutMs: 120_000,
      ticketsBy: 'player',
      allowsLobbies: true,
      backfill: false,
      backfillsPrivate: false,
      rules: undefined,
      allocator: undefined,
      allocatorTimeoutMs: 5_000,
      allocationWaitMs: 120_000,
      serverTimeoutMs: 10_000,
      webhook: undefined,
      maxDurationMs: 7_200_000,
    })
  })

  it('[MATCH-20] can override every default, and can start with a byte order mark', () => {
    const royale = {
      teams: 25,
      team_size: 4,
      min_players: 2,
      skill: [0, 0],
      latency_ms: [40, 90],
      widen_seconds: 0,
      timeout_seconds: 3600,
      tickets_by: 'operator',
      allocator: 'https://{region}.alloc.example/',
      allocator_timeout_seconds: 0.5,
      max_minutes: 1440,
      away_seconds: 2.5,
    }
    const { queues } = loadConfig(environmentWith(`\uFEFF${JSON.stringify({ royale })}`)).getSecrets()
    expect(queues?.get('royale')).toMatchObject({
      minPlayers: 2,
      skill: [0, 0],
      latencyMs: [40, 90],
      widenMs: 0,
      timeoutMs: 3_600_000,
      ticketsBy: 'operator',
      allowsLobbies: false,
      allocator: royale.allocator,
      allocatorTimeoutMs: 500,
      maxDurationMs: 86_400_000,
      awayMs: 2_500,
    })
  })

  it("[UPG-90, UPG-91] gives a queue a digest that depends only on the queue's own entry", () => {
    const digestIn = (content: unknown) =>
      loadConfig(environmentWith(content)).getSecrets().queues?.get('duel')?.digest
    const digest = digestIn({ duel: DUEL })

    // The entry has no defaults, so a new default cannot change the digest.
    expect(digest).toBe(queueDigest(DUEL))
    expect(digestIn('{ "solo": {"teams":1,"team_size":1}, "duel": {"team_size":1.0,\n"teams":2} }')).toBe(
      digest,
    )
    expect(digestIn({ duel: { ...DUEL, skill: [0, 1] } })).not.toBe(digest)
  })

  it('[MATCH-20] is validated with the other variables, so that all errors are reported together', () => {
    const content = {
      'My Queue': DUEL,
      a: { teams: '2', teamSize: 1 },
      b: { ...DUEL, min_players: 3 },
      c: [],
    }
    expect(errorsFor({ ...environmentWith(content), PORT: 'x' })).toEqual([
      expect.stringMatching(/^PORT: /),
      expect.stringMatching(/^MATCH_QUEUES: queue "My Queue": the name must have/),
      'MATCH_QUEUES: queue "a": team_size is required',
      'MATCH_QUEUES: queue "a": teams must be an integer from 1 to 100',
      expect.stringMatching(/^MATCH_QUEUES: queue "a": "teamSize" is not a setting; use teams, team_size, /),
      'MATCH_QUEUES: queue "b": min_players must be an integer from 1 to 2',
      expect.stringMatching(/^MATCH_QUEUES: queue "c": the settings must be an object/),
    ])
  })

  it.each<[string, unknown]>([
    ['teams', 0],
    ['team_size', 1.5],
    ['team_size', 51],
    ['min_players', 1],
    ['skill', [600, 100]],
    ['skill', 100],
    ['latency_ms', [60]],
    ['widen_seconds', null],
    ['timeout_seconds', 3601],
    ['tickets_by', 'anyone'],
    ['allocator', 'ftp://alloc.example'],
    ['allocator', 'https://alloc.example/{regoin}'],
    ['allocator_timeout_seconds', 11],
    ['max_minutes', 1441],
    ['away_seconds', 0],
    ['lobbies', 'no'],
    ['backfill', 1],
    ['backfill_private', 1],
    ['rules', ''],
    ['async', 'yes'],
    ['max_state_kib', 15],
    ['max_state_kib', 129],
  ])('[MATCH-20] cannot set %s to %j', (key, value) => {
    const errors = errorsFor(environmentWith({ duel: { ...DUEL, [key]: value } }))
    expect(errors).toEqual([expect.stringContaining(key)])
  })

  it('[MATCH-20] must be a readable JSON object with at most 100 queues', () => {
    const many = Object.fromEntries(Array.from({ length: 101 }, (_, index) => [`q${index}`, DUEL]))
    expect(errorsFor(environmentWith(many)).join()).toContain('too many queues')
    expect(errorsFor(environmentWith([])).join()).toContain('must contain an object')
    expect(errorsFor(environmentWith('{\n"a": 1,\n}')).join()).toContain('not valid JSON (line 3 column 1)')
    expect(errorsFor({ MATCH_QUEUES: import.meta.dirname }).join()).toContain('must be a file')
    expect(errorsFor({ MATCH_QUEUES: join(directory, 'missing') }).join()).toContain('cannot be read')
  })

  it('[RULES-6] cannot give a queue both rules and an allocator', () => {
    const rules = './missing.js'
    expect(errorsFor(environmentWith({ duel: { ...DUEL, rules, allocator: 'https://a.example' } }))).toEqual([
      expect.stringContaining('missing.js cannot be loaded'),
      expect.stringContaining('rules and allocator cannot both be set'),
    ])
  })

  it('[CHAT-3277] turns on chat only on request, and not with async or an allocator', () => {
    const errorsWith = (settings: object) =>
      errorsFor(environmentWith({ duel: { ...DUEL, chat: true, ...settings } }))
    expect(errorsWith({ allocator: 'https://a.example' })).toContainEqual(
      expect.stringContaining('chat and allocator cannot both be set'),
    )
    expect(errorsWith({ async: true })).toContainEqual(
      expect.stringContaining('chat does not apply to an async queue'),
    )

    const { queues } = loadConfig(environmentWith({ duel: DUEL, talk: { ...DUEL, chat: true } })).getSecrets()
    expect([queues?.get('duel')?.hasChat, queues?.get('talk')?.hasChat]).toEqual([undefined, true])
  })

  it('[RULES-6] reports a rules module once, however many queues use it', () => {
    const queues = { duel: { ...DUEL, rules: './missing.js' }, blitz: { ...DUEL, rules: 'missing.js' } }
    expect(errorsFor(environmentWith(queues))).toEqual([
      expect.stringContaining('missing.js cannot be loaded'),
    ])
  })

  it('[RULES-1920] rejects max_state_kib for a queue without rules', () => {
    const cards = { ...DUEL, max_state_kib: 128 }
    expect(errorsFor(environmentWith({ cards }))).toEqual([
      'MATCH_QUEUES: queue "cards": max_state_kib needs rules',
    ])
  })

  it('[MATCH-962] needs rules for an async queue, and rejects the settings of live matches there', () => {
    const live = { backfill: true, backfill_private: true, away_seconds: 10, max_minutes: 60 }
    expect(errorsFor(environmentWith({ daily: { ...DUEL, async: true, ...live } }))).toEqual([
      'MATCH_QUEUES: queue "daily": async needs rules',
      ...Object.keys(live).map(
        (key) => `MATCH_QUEUES: queue "daily": ${key} does not apply to an async queue; remove it`,
      ),
    ])
    expect(errorsFor(environmentWith({ duel: { ...DUEL, async: false, ...live } }))).toEqual([])
  })

  it("[MATCH-20] keeps an allocator's API key out of the printed configuration and out of errors", () => {
    const withAllocator = (allocator: string) => environmentWith({ duel: { ...DUEL, allocator } })
    expect(inspect(loadConfig(withAllocator('https://a.example?key=k3y')), { depth: null })).not.toContain(
      'k3y',
    )
    const errors = [
      ...errorsFor(withAllocator('https://me:k3y@a.example')),
      ...errorsFor(environmentWith('k3y')),
    ]
    expect(errors).toHaveLength(2)
    expect(errors.join().replaceAll(directory, '')).not.toContain('k3y')
  })
})
