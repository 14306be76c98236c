import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from '@jest/globals'
import { findProblems, loaded } from './support.ts'

const base64 = (bytes: number) => Buffer.alloc(bytes, 0xfb).toString('base64')
const folder = mkdtempSync(join(tmpdir(), 'gamemesh-webhook-secret-'))

afterAll(() => rmSync(folder, { recursive: true }))

function queueFile(settings: object): string {
  const path = join(folder, 'queues.json')
  writeFileSync(path, JSON.stringify({ race: { teams: 2, team_size: 1, ...settings } }))
  return path
}

describe('MATCH_WEBHOOK_SECRET', () => {
  it('[MATCH-60] accepts two secrets, and keeps them out of the printable configuration', () => {
    const { config, secrets } = loaded({ MATCH_WEBHOOK_SECRET: `whsec_${base64(32)}, ${base64(24)}\n` })
    expect(secrets.webhookSecrets).toEqual([`whsec_${base64(32)}`, base64(24)])
    expect(JSON.stringify(config)).not.toContain(base64(24))
  })

  it.each([
    ['a short secret', base64(23)],
    ['a passphrase', 'a-passphrase-of-much-more-than-32-characters'],
    ['a secret without its padding', base64(32).slice(0, -1)],
    ['an empty second secret', `${base64(32)},`],
    ['three secrets', Array(3).fill(base64(32)).join(',')],
  ])('[MATCH-60] rejects %s without printing it', (_problem, value) => {
    const problems = findProblems({ MATCH_WEBHOOK_SECRET: value })
    expect(problems).toEqual({
      MATCH_WEBHOOK_SECRET: expect.stringMatching(/generate a secret with .*base64/),
    })
    expect(JSON.stringify(problems)).not.toContain(value.slice(0, 8))
  })

  it('[MATCH-60] is required only if a queue has an allocator', () => {
    expect(findProblems({ MATCH_QUEUES: queueFile({}) })).toEqual({})
    const MATCH_QUEUES = queueFile({ allocator: 'https://alloc.example' })
    expect(findProblems({ MATCH_QUEUES })).toEqual({
      MATCH_WEBHOOK_SECRET: expect.stringContaining('is required when a queue has an allocator'),
    })
    expect(findProblems({ MATCH_QUEUES, MATCH_WEBHOOK_SECRET: base64(32) })).toEqual({})
  })
})
