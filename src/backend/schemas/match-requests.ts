/// <reference types="zod-openapi" />
import { z } from 'zod'
import { boundedArray, boundedString } from '../../platform/http/bounded.ts'
import { atMostBytes, NO_LONE_SURROGATES, NO_PROTO } from '../matches/json-input.ts'
import {
  MAX_MATCH_PLAYERS,
  MAX_MOVE_BYTES,
  MAX_PROFILE_BYTES,
  MAX_SERVER_BYTES,
  MAX_SETTINGS_BYTES,
  MAX_STATE_BYTES,
} from '../matches/match-config.ts'
import { MAX_SKILL, MAX_TICKET_DATA_BYTES } from '../matchmaking/queue.ts'
import { latencies, queryInteger, sessionIdInput, userId } from './session.ts'

export const MAX_NAME_LENGTH = 64
export const MAX_CHAT_LENGTH = 500

function integer(min: number, max = Number.MAX_SAFE_INTEGER) {
  const message = `must be an integer ${max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`}`
  return z.int(message).min(min, message).max(max, message)
}

export const name = boundedString(MAX_NAME_LENGTH).refine(
  (value) => value.isWellFormed(),
  'must not contain lone surrogates',
)

/** A value from a hook can be a function, or contain a BigInt or a cycle. */
function tryStringify(value: unknown): string | undefined {
  try {
    return JSON.stringify(value)
  } catch {
    return undefined
  }
}

/** Serializes the value, so that a request does not hold parsed JSON while it waits for the store. */
const jsonValue = z
  .unknown()
  .refine((value) => value !== undefined, { error: 'is required', abort: true })
  .transform((value, context) => {
    const json = tryStringify(value)
    if (json === undefined)
      context.addIssue({ code: 'custom', message: 'must be a JSON value', continue: false })
    return json ?? z.NEVER
  })
  .refine(...NO_LONE_SURROGATES)

const stateValue = jsonValue.meta({ description: `Any JSON value of up to ${MAX_STATE_BYTES} bytes.` })

function smallJson(maxBytes: number) {
  return jsonValue.refine(...atMostBytes(maxBytes))
}

function rulesInput(maxBytes: number) {
  return smallJson(maxBytes).refine(...NO_PROTO)
}

const profileValue = rulesInput(MAX_PROFILE_BYTES).meta({
  description: `Any JSON value of up to ${MAX_PROFILE_BYTES} bytes, without \`__proto__\` as a key or a string. Every member and spectator sees it. A profile from \`beforeTicket\`, or from a ticket that a backend created, cannot be changed in the lobby.`,
})

const settingsValue = rulesInput(MAX_SETTINGS_BYTES).meta({
  description: `Any JSON value of up to ${MAX_SETTINGS_BYTES} bytes, without \`__proto__\` as a key or a string. Only the host or an operator can change the settings, and a change clears every \`ready\`.`,
})

const NUMBER_DESCRIPTION =
  'Makes the request safe to retry. A player’s first ticket is number 1, and each new ticket takes the next number.'

export const ticketRequest = z
  .strictObject({
    queue: name.optional().meta({
      description:
        'A queue in the MATCH_QUEUES file. It is required unless `lobby` is a code or `rematch_of` is set.',
      example: 'duel',
    }),
    // Players type the code, so the route reports a malformed one like any other wrong code.
    lobby: z.string('must be a string').optional().meta({
      description: '`new` creates a lobby, and a code joins one. Case and hyphens are ignored in a code.',
    }),
    host: z.boolean('must be true or false').optional().meta({
      description:
        'Set it to `false` to create a lobby without a host. Only an operator can then change the settings or start the match, and no player can remove another. It requires an operator token, and `lobby` must be `new`.',
    }),
    listed: z.boolean('must be true or false').optional().meta({
      description:
        'Set it to `true` to show the new lobby in `GET /game/lobbies`. That cannot be changed later. `lobby` must be `new`, and the queue must not be asynchronous.',
    }),
    rematch_of: sessionIdInput.optional().meta({
      description:
        'The ID of an ended match. The ticket offers or accepts its rematch, with the same queue, pool, team and profile. `skill` and `data` also carry over, unless a game server or an operator sets them.',
    }),
    team: integer(0, MAX_MATCH_PLAYERS - 1)
      .optional()
      .meta({ description: 'The index of a team in the lobby. It defaults to the smallest team.' }),
    number: integer(1)
      .optional()
      .meta({
        description: `${NUMBER_DESCRIPTION} The numbers restart after seven days without a ticket, or 460 days if the player has used an asynchronous queue.`,
        example: 1,
      }),
    skill: integer(0, MAX_SKILL)
      .optional()
      .meta({ description: 'A live queue prefers the closest skills. It defaults to 0.', example: 1500 }),
    pool: name.default('').meta({ description: 'Tickets match only within the same pool.', example: '' }),
    party: boundedArray(userId, MAX_MATCH_PLAYERS)
      .optional()
      .meta({
        description:
          'The user IDs of a group that plays on one team, including this player. Every member must send the same list.',
        example: ['user123'],
      }),
    latencies_ms: latencies.optional().meta({
      description:
        'The player’s round-trip time to each region, in milliseconds. Without it, the ticket prefers the region of the player’s session.',
    }),
    data: rulesInput(MAX_TICKET_DATA_BYTES)
      .optional()
      .meta({
        description: `Any JSON value of up to ${MAX_TICKET_DATA_BYTES} bytes, without \`__proto__\` as a key or a string. The rules, the allocator and the webhook receive it, but other players do not.`,
      }),
    profile: profileValue.optional(),
  })
  .meta({ id: 'TicketRequest' })

/** What `beforeTicket` returns. It often has values that a player chose, so it gets the same checks as a request. */
export const ticketChanges = ticketRequest.pick({ skill: true, data: true, profile: true })

export const ticketQuery = z.strictObject({
  keep_alive: z.enum(['true', 'false'], 'must be true or false').optional().meta({
    description:
      'Set it to `false` to inspect a ticket without keeping it in the queue. The response then has no join token.',
  }),
  allow_missing: z.enum(['true', 'false'], 'must be true or false').optional().meta({
    description:
      'Set it to `true` to get `{"number": 0}` instead of a 404 if the player has no ticket. Browsers log every 404 as an error.',
  }),
})

export const matchQuery = z.strictObject({
  view: userId.optional().meta({
    description: 'Adds the state as this player receives it. Requires an operator token.',
  }),
  user_id: userId.optional().meta({
    description: 'Identifies the player if authentication is off. It must match a player token.',
  }),
})

export const logQuery = z.strictObject({
  after: queryInteger('must be a state version: an integer of at least 0')
    .default(0)
    .meta({
      override: { type: 'integer', minimum: 0, maximum: 999_999_999_999_999, default: 0 },
      description: 'Returns the entries above this state version. Pass the `through` of the previous page.',
    }),
  user_id: userId.optional().meta({
    description:
      'Returns only the entries that this member may read. It defaults to the user in a player token.',
  }),
})

export const cancelQuery = z.strictObject({
  number: z
    .string('must appear only once')
    .regex(/^[1-9][0-9]{0,14}$/, 'must be an integer of at least 1')
    .transform(Number)
    .optional()
    .meta({
      override: { type: 'integer', minimum: 1, maximum: 999_999_999_999_999 },
      description: `${NUMBER_DESCRIPTION} If it is omitted, the current ticket is canceled.`,
    }),
})

export const matchParams = z.object({ match_id: sessionIdInput })

export const requiredUpdateId = name.refine((value) => value !== '', 'must not be empty')

const updateId = requiredUpdateId.optional().meta({
  minLength: 1,
  description: 'A random ID that makes the request safe to retry. Use a new ID for each change.',
})

export const stateRequest = z
  .strictObject({
    state_version: integer(0).meta({ description: 'The version that the new state is based on.' }),
    state: stateValue,
    update_id: updateId,
  })
  .meta({ id: 'StateRequest' })

export const endRequest = z.strictObject({ result: stateValue.optional() }).meta({ id: 'EndRequest' })

export const readyRequest = z
  .strictObject({
    server: smallJson(MAX_SERVER_BYTES)
      .refine((json) => json !== 'null', 'must not be null')
      .meta({
        description: `Any JSON value of up to ${MAX_SERVER_BYTES} bytes that tells the players how to connect.`,
      }),
  })
  .meta({ id: 'ReadyRequest' })

const memberId = userId.optional().meta({
  description: 'The member that the request is for. It defaults to the user in a player token.',
})

export const leaveRequest = z
  .strictObject({
    user_id: memberId,
    ticket_version: integer(1).optional().meta({
      format: 'int64',
      description:
        'The `version` of the member’s ticket. With it, a delayed request cannot affect a player who has rejoined.',
    }),
    removed_by: userId.optional().meta({
      description:
        'The host who removes the member from a lobby. It defaults to the user in a player token. To leave on a player’s behalf instead of removing them, a backend sets it to `user_id`.',
    }),
  })
  .meta({ id: 'LeaveRequest' })

export const lobbyRequest = z
  .strictObject({
    ready: z
      .boolean('must be true or false')
      .optional()
      .meta({ description: 'Whether the member is ready.' }),
    profile: profileValue.optional(),
    settings: settingsValue.optional(),
    settings_version: integer(0).default(0).meta({
      description:
        'The `settings_version` that the player is ready for. It is ignored if the request has `settings`.',
    }),
    version: integer(1).optional().meta({
      description:
        'The match’s `version` when the request was first sent. With it, a delayed request cannot undo a later one.',
    }),
    user_id: memberId,
  })
  .meta({ id: 'LobbyRequest' })

export const startMatchRequest = z.strictObject({ user_id: memberId }).meta({ id: 'StartMatchRequest' })

export const moveRequest = z
  .strictObject({
    move: rulesInput(MAX_MOVE_BYTES).meta({
      description: `Any JSON value of up to ${MAX_MOVE_BYTES} bytes, without \`__proto__\` as a key or a string.`,
    }),
    state_version: integer(0).meta({
      description:
        'The version that the player had when the move was first sent. The move applies to the current state.',
    }),
    update_id: updateId,
    user_id: memberId,
  })
  .meta({ id: 'MatchMoveRequest' })

/** A move on the WebSocket, which is always made by the session's player. */
export const moveMessage = moveRequest
  .omit({ user_id: true })
  .extend({ type: z.literal('move'), ...matchParams.shape })

/** Counts code points, as JSON Schema does. */
export const chatText = z
  .string('must be a string')
  .refine(
    (text) => text !== '' && Array.from(text).length <= MAX_CHAT_LENGTH,
    `must be from 1 to ${MAX_CHAT_LENGTH} characters long`,
  )
  .refine((text) => text.isWellFormed(), 'must not contain lone surrogates')
  .meta({ minLength: 1, maxLength: MAX_CHAT_LENGTH, example: 'One more?' })

export const chatRequest = z.strictObject({ text: chatText, user_id: memberId }).meta({ id: 'ChatRequest' })

export const backfillRequest = z
  .strictObject({
    open: z
      .boolean('must be true or false')
      .meta({ description: 'Whether new players can take the free seats.' }),
  })
  .meta({ id: 'BackfillRequest' })

export const unreachableRequest = z
  .strictObject({
    epoch: integer(1).meta({ description: 'The epoch whose game server is unreachable.' }),
    user_id: memberId,
  })
  .meta({ id: 'UnreachableRequest' })
