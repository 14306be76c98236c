import { jest } from '@jest/globals'
import type { Rules, RulesLogEntry } from '#src/backend/index.ts'
import { ENTRY_OVERHEAD_BYTES } from '#src/backend/matches/log/match-log.ts'
import type { Actor } from '#src/backend/matches/match-access.ts'
import type { LogPage } from '#src/backend/matches/match-service.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

const OPERATOR: Actor = { kind: 'operator' }

/** A move tells `reduce` what to return. The start logs nothing, and every other event logs its type. */
export const LOG_RULES: Rules = {
  reduce(_state, event) {
    if (event.type === 'start') return { state: 0 }
    return { state: 0, ...(event.type === 'move' ? Object(event.move) : { log: [{ data: event.type }] }) }
  },
  view: (state) => state,
  spectate: (state) => state,
}

/** Returns a public entry that counts as this many bytes. */
export function entryOf(label: string | number, bytes: number): RulesLogEntry {
  return { data: String(label).padEnd(bytes - ENTRY_OVERHEAD_BYTES - '""'.length) }
}

export function labelsOf({ entries }: Pick<LogPage, 'entries'>): string[] {
  return entries.map(({ dataJson }) => String(JSON.parse(dataJson)).trimEnd())
}

/** Starts a private match of ann and bob, which has a free seat. Its state version is 1. */
export async function startLoggedMatch(queue: Partial<Queue> = {}, guestIds = ['bob']) {
  const reduce = jest.fn<Rules['reduce']>((...args) => LOG_RULES.reduce(...args))
  const cluster = createCluster({ teams: 3, rules: directRules({ ...LOG_RULES, reduce }), ...queue })
  const { regional, memory, context, advance } = cluster
  const match = await cluster.lobby('ann', ...guestIds)
  await match.start('ann')

  /** Lets enough time pass for the player's next move. */
  async function move(userId: string, outcome: object, updateId?: string) {
    const { stateVersion } = await storedRow()
    const moved = match.move(userId, outcome, updateId, stateVersion)
    await Promise.allSettled([moved, advance(200)])
    return moved
  }

  async function storedRow() {
    const { data = '' } = (await memory.read('matches', match.matchId, 'serial', context().deadline)) ?? {}
    return JSON.parse(data)
  }

  const readPage = (after = 0, actor = OPERATOR) =>
    regional.appDeps.matches.readLog(match.matchId, actor, { after }, context())

  async function readPages(after = 0, actor = OPERATOR): Promise<LogPage[]> {
    const page = await readPage(after, actor)
    return [page, ...(page.hasMore ? await readPages(page.through, actor) : [])]
  }

  return {
    ...cluster,
    match,
    reduce,
    move,
    storedRow,
    readPage,
    readPages,
    readLabels: async (after = 0, actor = OPERATOR) => (await readPages(after, actor)).flatMap(labelsOf),
    storedChunks: () => memory.listEntries('match_log', match.matchId, '', Infinity, context().deadline),
    /** Logs two entries that the next write moves to a chunk. */
    fillTail: async (first: string, second: string) => {
      for (const label of [first, second]) await move('ann', { log: [entryOf(label, 3_000)] })
    },
  }
}
