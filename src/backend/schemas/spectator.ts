/// <reference types="zod-openapi" />
import { z } from 'zod'
import { stringifyJson } from '../../base/serialized-json.ts'
import { rematchId } from '../matches/lobbies/rematch.ts'
import type { Match } from '../matches/match.ts'
import type { SpectatorResponse } from '../matches/spectators/spectated-match.ts'
import { lobbyView } from './lobby-view.ts'
import { clockView, matchSummary } from './match-views.ts'
import { matchResponse } from './match.ts'

/** An allowlist, so that a new field of a match does not become public by accident. */
const PUBLIC_FIELDS = {
  match_id: true,
  version: true,
  status: true,
  queue: true,
  teams: true,
  profiles: true,
  ready: true,
  settings: true,
  left: true,
  away: true,
  started_at: true,
  ended_at: true,
  end_reason: true,
  result: true,
} as const

export const spectatedMatchResponse = matchResponse
  .pick({ ...PUBLIC_FIELDS, now_ms: true, resumes_in_ms: true })
  .extend({
    state: z.unknown().optional().meta({
      description:
        'What the rules’ `spectate` returned, or `null` before the start. Absent if `spectate` failed for the final state.',
    }),
    rematch_id: z.string().optional().meta({
      format: 'uuid',
      description:
        'The ID of the rematch, once a player has offered one. The rematch is a lobby until it starts.',
    }),
  })
  .meta({ id: 'SpectatedMatch' })

export function serializeForSpectators(match: Match): string {
  const fields = Object.entries({ ...matchSummary(match), ...lobbyView(match) }).filter(
    ([name]) => name in PUBLIC_FIELDS,
  )
  return stringifyJson({
    ...Object.fromEntries(fields),
    ...(match.status === 'ended' && match.rematchOffer && { rematch_id: rematchId(match.matchId) }),
  })
}

/** Appends the view, and the clock, which is the only part that changes between the polls of one version. */
export function spectatorBody({ detailsJson, view, clock }: SpectatorResponse): Buffer {
  const start = detailsJson.slice(0, -1)
  const end = clock ? `,${JSON.stringify(clockView(clock)).slice(1)}` : '}'
  if (!view) return Buffer.from(start + end)
  return Buffer.concat([Buffer.from(`${start},"state":`), view, Buffer.from(end)])
}
