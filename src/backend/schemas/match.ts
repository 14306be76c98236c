/// <reference types="zod-openapi" />
import { z } from 'zod'
import { problemDocument } from './problem.ts'
import { regionName, timestamp, userId } from './session.ts'

const stateFields = {
  state_version: z.int().min(0).meta({ description: 'The number of times that the state has changed.' }),
  state: z.unknown().meta({
    description:
      'Any JSON value, initially `null`. With rules, a player receives only their view of it. In game-server mode, and after leaving, players receive no state.',
  }),
}

const endReason = z.enum(['finished', 'abandoned', 'expired', 'server_lost', 'rules_failed']).meta({
  description:
    '`finished`: a member, the rules, the game server or an operator ended the match. `abandoned`: every member left. `expired`: the match reached `max_minutes`, or the lobby did not start within 30 minutes. An asynchronous match expires 30 days after a player’s last event, and its lobby after 14 days. `server_lost`: no game server could take over. `rules_failed`: the rules kept failing on a timer for 15 minutes.',
})

const member = z.object({
  user_id: userId,
  skill: z.int(),
  data: z.unknown().meta({ description: 'The `data` of the member’s ticket, or `null`.' }),
})

const settings = z
  .unknown()
  .meta({ description: 'What the host of the lobby or an operator chose, or `null`.' })

const logEntry = z.strictObject({
  state_version: z.int().min(1).meta({ description: 'The state version that the entry’s event produced.' }),
  now_ms: z.int().meta({ format: 'int64', description: 'The match time of the event.' }),
  data: z.unknown().meta({ description: 'Any JSON value that the rules logged.' }),
})

export const logPageResponse = z
  .strictObject({
    entries: z
      .array(
        logEntry.extend({
          to: z.array(userId).optional().meta({
            description:
              'The recipients of a private entry. Sent only to game servers and operators that omit `user_id`.',
          }),
        }),
      )
      .meta({ description: 'Oldest first. A page never splits a state version, and can be empty.' }),
    through: z.int().min(0).meta({ description: 'The last state version that this page covers.' }),
    has_more: z.boolean().meta({
      description: 'True if another page follows, which can be empty. Request it with `through` as `after`.',
    }),
  })
  .meta({ id: 'MatchLogPage' })

export const matchResponse = z
  .strictObject({
    match_id: z.string().meta({ format: 'uuid' }),
    version: z.int().meta({ description: 'Increases with every change to the match.' }),
    status: z.enum(['lobby', 'placing', 'running', 'ended', 'void']).meta({
      description:
        '`lobby`: the match has not been started yet. `placing`: the match is waiting for a game server. `void`: the match never started, so players cannot see it.',
    }),
    queue: z.string(),
    region: z.string().meta({ example: 'eu' }),
    teams: z.array(z.array(userId)).meta({ description: 'Includes the members who left after the start.' }),
    left: z.array(userId).meta({ description: 'The members who left after the start.' }),
    away: z.array(userId).meta({
      description:
        'The members who have had no WebSocket for the queue’s `away_seconds`. Empty once the match has ended or has started on a game server.',
    }),
    profiles: z
      .array(z.strictObject({ user_id: userId, profile: z.unknown() }))
      .optional()
      .meta({
        description:
          'Lists the players in `teams` who have a profile. The WebSocket can omit `profiles`, `ready` and `settings` while they do not change.',
      }),
    ready: z
      .array(userId)
      .optional()
      .meta({ description: 'The members of a private match who are ready, or were at the start.' }),
    settings: settings.optional(),
    settings_version: z.int().min(0).optional().meta({
      description: 'The number of times that the settings have changed. Present until a lobby has started.',
    }),
    removed: z.literal(true).optional().meta({
      description:
        'Present if the host, the rules or the game server removed the player who receives this match.',
    }),
    async: z.literal(true).optional().meta({ description: 'Present if the match’s queue is asynchronous.' }),
    private: z.boolean().meta({ description: 'True if the match began as a private lobby or as a rematch.' }),
    code: z
      .string()
      .optional()
      .meta({ description: 'The code of a private match. A rematch has none.', example: 'K7Q2-9XMA' }),
    host: userId.optional().meta({
      description:
        'The longest-standing member of a private match who is not away. Absent if an operator created the lobby without a host.',
    }),
    start_error: z.enum(['no_capacity', 'rejected', 'allocation_failed', 'member_left']).optional().meta({
      description: 'Why the match became a lobby again after its last start.',
    }),
    rematch_of: z
      .string()
      .optional()
      .meta({ format: 'uuid', description: 'In a rematch, the ID of the previous match.' }),
    rematch_accepted: z.array(userId).optional().meta({
      description:
        'The players who have accepted a rematch. An ended match has this field from the first offer until 30 minutes after its end, or 14 days if it is asynchronous, and the rematch has it until it starts. It is empty once a live rematch has started.',
    }),
    backfill: z
      .boolean()
      .meta({ description: 'True if new players can take the free seats of the running match.' }),
    members: z
      .array(member.extend({ team: z.int(), join_token: z.string() }).strict())
      .optional()
      .meta({ description: 'The current members. Sent only to the current game server.' }),
    started_at: timestamp.optional(),
    ended_at: timestamp.optional(),
    waiting_for: z.enum(['server', 'capacity']).optional().meta({
      description:
        'Present while the match is `placing`. `capacity` means that no region had a free game server.',
    }),
    state_version: stateFields.state_version.optional(),
    state: stateFields.state.optional(),
    applied_update_ids: z.array(z.string()).optional().meta({
      description:
        'The `update_id`s of up to 12 characters among this player’s last five moves, oldest first. Sent only with `state`, which includes those moves. The WebSocket can omit the IDs that it has already sent.',
    }),
    turn: z.array(userId).optional().meta({
      description:
        'The current members who must act. Present once the rules have set it, and empty after the end.',
    }),
    summary: z.unknown().optional().meta({
      description: 'What the rules show every member, such as the score. Present once they have set it.',
    }),
    deadline_at: timestamp.optional().meta({
      description:
        'When the rules’ timer is due. Present in lists and in asynchronous matches while a timer is set.',
    }),
    log: z
      .strictObject({ after: z.int().min(0), through: z.int().min(0), entries: z.array(logEntry) })
      .optional()
      .meta({
        description:
          'All of this player’s log entries whose `state_version` is above `after` and at most `through`. Sent only to players, once the rules have logged anything.',
      }),
    log_truncated: z.literal(true).optional().meta({
      description:
        'Present if the log has exceeded 4 KiB in one event or 1 MiB in all, and therefore lacks the later entries.',
    }),
    view: z.strictObject({ user_id: z.string(), state: z.unknown().optional() }).optional().meta({
      description:
        'What the player in the `view` parameter receives. It has no `state` if that player receives none.',
    }),
    now_ms: z.int().optional().meta({
      format: 'int64',
      description:
        'The match time, which the rules receive as `nowMs`. It stands still during an outage or a member’s failover. Present while a match with rules is `running`.',
    }),
    resumes_in_ms: z.int().min(0).optional().meta({
      description: 'How much longer `now_ms` stands still. It is usually 0.',
    }),
    epoch: z.int().min(1).optional().meta({
      description: 'In game-server mode, the number of the current allocation attempt.',
    }),
    server: z.unknown().optional().meta({
      description: 'The allocator’s description of the game server. Present while the match is `running`.',
    }),
    join_token: z.string().optional().meta({
      description: 'The token that this member presents to the current game server.',
    }),
    epochs: z
      .array(
        z.strictObject({
          epoch: z.int().min(1),
          region: regionName,
          started_at: timestamp,
          allocated: z.boolean(),
        }),
      )
      .optional()
      .meta({
        description:
          'The allocation attempts that had a game server, and the most recent others, oldest first. Not sent to callers with a player token.',
      }),
    timer_failed: z.literal(true).optional().meta({
      description: 'Present while a failed timer pauses the match. Sent only to game servers and operators.',
    }),
    log_bytes: z.int().min(0).optional().meta({
      description:
        'The size of the log, once the rules have logged something. Sent only to game servers and operators.',
    }),
    task: z
      .object({
        id: z.string(),
        input: z.unknown().meta({ description: 'What the rules returned as `task`.' }),
        created_at: timestamp,
        attempt: z.int().min(0).meta({ description: 'How many times the task has been given to a server.' }),
        waits_for_move: z.boolean().meta({
          description: "True if the match has run too many tasks since a player's last move.",
        }),
      })
      .optional()
      .meta({ description: 'The pending task. Sent only to callers who receive the whole state.' }),
    webhook: z.enum(['pending', 'delivered']).optional().meta({
      description: 'The state of the `match.ended` webhook. Sent only to game servers and operators.',
    }),
    end_reason: endReason.optional(),
    result: z.unknown().optional().meta({
      description: 'Present once the match has ended. It is `null` if the match has no result.',
    }),
  })
  .meta({ id: 'Match' })

export const matchListResponse = z
  .strictObject({
    matches: z
      .array(
        matchResponse.extend({
          ticket_number: z.int().min(1).meta({ description: 'The number of the ticket that took the seat.' }),
          ticket_version: z.int().meta({ format: 'int64', description: 'The version of that ticket.' }),
        }),
      )
      .meta({
        description:
          'The matches in which the player must act, then the other open ones, both by deadline, and then the 20 that ended last. They have no states, logs or tokens.',
      }),
  })
  .meta({ id: 'MatchList' })

const matchFields = {
  match_id: matchResponse.shape.match_id,
  queue: z.string(),
  pool: z.string(),
  region: regionName,
  settings,
}

export const allocationRequest = z
  .object({
    ...matchFields,
    epoch: z.int().min(1).meta({ description: 'Each request for a match has a higher epoch than the last.' }),
    teams: z
      .array(z.array(member.extend({ join_token: z.string() })))
      .meta({ description: 'Omits the members who have left.' }),
    server_token: z.string().meta({ description: 'The bearer token for this epoch’s game server.' }),
    state: z.unknown().meta({ description: 'The last saved state, or `null` for a new match.' }),
    state_version: stateFields.state_version,
  })
  .meta({ id: 'AllocationRequest' })

export const matchEndedEvent = z
  .object({
    type: z.literal('match.ended'),
    timestamp,
    data: z.object({
      ...matchFields,
      private: matchResponse.shape.private,
      started_at: timestamp,
      ended_at: timestamp,
      end_reason: endReason,
      result: z.unknown().meta({ description: '`null` unless `end_reason` is `finished`.' }),
      teams: z.array(z.array(member)),
      left: z.array(userId).meta({ description: 'The members who left, in the order in which they left.' }),
    }),
  })
  .meta({ id: 'MatchEndedEvent' })

export const matchTurnEvent = z
  .object({
    type: z.literal('match.turn'),
    timestamp,
    data: z.object({
      match_id: matchFields.match_id,
      queue: matchFields.queue,
      user_ids: z.array(userId).meta({ description: 'The members who must act.' }),
      deadline_at: timestamp.nullable().meta({ description: 'When the rules’ timer is due, if one is set.' }),
      summary: z.unknown().meta({ description: 'The match’s summary, or `null`.' }),
    }),
  })
  .meta({ id: 'MatchTurnEvent' })

export const ticketResponse = z
  .strictObject({
    number: z
      .int()
      .min(1)
      .meta({ description: 'The ticket’s sequence number. A player’s first ticket is number 1.' }),
    version: z.int().meta({ format: 'int64', description: 'Increases with every change to the ticket.' }),
    status: z.enum(['waiting', 'matched', 'canceled', 'timed_out', 'rejected']).meta({
      description: '`rejected`: the allocator or the rules did not accept the ticket.',
    }),
    reason: z.string().optional().meta({ description: 'Why the ticket was rejected.' }),
    queue: z
      .string()
      .optional()
      .meta({ description: 'Absent if the ticket’s `DELETE` arrived before its `PUT`.' }),
    pool: z.string().optional(),
    party_size: z.int().min(2).optional().meta({ description: 'Absent if the player is not in a party.' }),
    from_backend: z
      .literal(true)
      .optional()
      .meta({ description: 'Present if a game server or an operator created the ticket.' }),
    match: matchResponse.optional().meta({ description: 'Present if the status is `matched`.' }),
  })
  .meta({ id: 'Ticket' })

export const noTicketResponse = z
  .strictObject({ number: z.literal(0) })
  .meta({ id: 'NoTicket', description: 'The player has no ticket, and `allow_missing` is `true`.' })

export const ticketProblem = problemDocument
  .extend({ ticket: ticketResponse.optional().meta({ description: 'The player’s current ticket.' }) })
  .meta({ id: 'TicketProblem', description: 'An error that can include the current ticket.' })

export const stateProblem = problemDocument.extend(z.object(stateFields).partial().shape).meta({
  id: 'StateProblem',
  description: 'An error that includes the current state for `version_conflict` and `version_too_old`.',
})
