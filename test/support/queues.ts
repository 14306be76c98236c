import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const DUEL_QUEUES = { duel: { teams: 2, team_size: 1, timeout_seconds: 3_600 } }

export const SECRET_RULES = join(import.meta.dirname, 'secret-rules.ts')
export const SIZED_RULES = join(import.meta.dirname, 'sized-rules.ts')

/** A queue with the largest limits. Its latency limit is high, so that a busy machine cannot prevent a match. */
export const LARGE_QUEUE = {
  teams: 2,
  team_size: 1,
  latency_ms: [60_000, 60_000],
  rules: SIZED_RULES,
  max_state_kib: 128,
}

/** Writes a queue file to the folder, and returns the value for MATCH_QUEUES. */
export function writeQueueFile(folder: string, queues: object = DUEL_QUEUES, name = 'queues'): string {
  const path = join(folder, `${name}.json`)
  writeFileSync(path, JSON.stringify(queues))
  return path
}
