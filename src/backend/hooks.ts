import { errorMessage, isError, OperatingError } from '../base/errors.ts'
import { parseWithEscapedKeys } from '../base/exact-json.ts'
import type { Logger } from '../base/logger-port.ts'
import type { RequestContext } from '../base/request-context.ts'
import { runGuarded, within } from '../base/runtime-port.ts'
import { isClientError, RequestRejectedError } from '../platform/http/problems.ts'
import type { ChatGuard } from './chat/chat.ts'
import type { EndReason } from './matches/match.ts'
import type { WebhookClient } from './matches/ports.ts'
import type { OnTask } from './matches/tasks/on-task.ts'
import type { Queue, Queues } from './matchmaking/queue.ts'
import type { TicketGuard } from './matchmaking/ticket-service.ts'
import { chatText, ticketChanges } from './schemas/match-requests.ts'
import type { SessionListener } from './sessions/session-events.ts'
import type { StartGuard } from './sessions/session-service.ts'
import type { Session } from './sessions/session.ts'

export interface Hooks<Game = unknown> {
  /** Can reject a session start. */
  readonly beforeStart?: BeforeStart
  /** Can reject a ticket, or set its skill, data and profile. */
  readonly beforeTicket?: BeforeTicket
  /** Can reject a chat message, or replace its text. */
  readonly beforeChat?: BeforeChat
  /** Runs after a session starts, relocates or ends. */
  readonly onSessionEvent?: OnSessionEvent
  /** Receives the results of matches, and turn notifications. */
  readonly onMatchEvent?: OnMatchEvent
  /** Performs the tasks that the rules return, such as the search for a computer's move. */
  readonly onTask?: OnTask<Game>
}

/**
 * Runs before every session start, on the server that will host the session. To reject the request, throw an error with
 * a 4xx `status` and `expose: true`, as `http-errors` does. The client receives the error's message, and no other
 * region is tried.
 */
export type BeforeStart = (start: StartAttempt) => unknown

export interface StartAttempt {
  readonly userId: string
  /** The region of this server. */
  readonly region: string
  /** Aborts when the request times out or the client disconnects. Pass it to `fetch` or to a database call. */
  readonly signal: AbortSignal
}

/**
 * Runs before every ticket is created, including retries and the tickets that your backend creates. It can reject the
 * request as `BeforeStart` does, or return the `skill`, `data` and `profile` that the ticket gets instead
 * of the caller's. If one of them is invalid, the request fails with `invalid_request`.
 */
export type BeforeTicket = (ticket: TicketAttempt) => TicketChanges | void | Promise<TicketChanges | void>

export interface TicketAttempt {
  readonly userId: string
  readonly queue: string
  readonly pool: string
  readonly skill: number
  /** `new` or a code if the ticket creates or joins a lobby, `rematch` for a rematch, and undefined otherwise. */
  readonly lobby: string | undefined
  /** True if the ticket creates a lobby that strangers can find in its queue's list. */
  readonly listed: boolean
  /** Null if the caller sent no data. */
  readonly data: unknown
  /** Null if the caller sent no profile. */
  readonly profile: unknown
  /** Aborts when the request times out or the client disconnects. */
  readonly signal: AbortSignal
}

export interface TicketChanges {
  /** An integer from 0 to 1,000,000. */
  readonly skill?: number
  /** Up to 256 bytes of JSON. */
  readonly data?: unknown
  /**
   * Up to 256 bytes of JSON. Unless you return a profile, the player can replace theirs in a lobby without this hook.
   */
  readonly profile?: unknown
}

/**
 * Runs before a member's chat message is delivered. It can reject the message as `BeforeStart` does, or return another
 * text of 1 to 500 characters. If it fails, or returns any other value, nobody receives the message. The server logs
 * the error of a hook that fails, so keep the text out of your errors.
 */
export type BeforeChat = (message: ChatAttempt) => string | void | Promise<string | void>

export interface ChatAttempt {
  readonly userId: string
  /** In a rematch's lobby, this is the ID of the ended match, whose conversation that lobby continues. */
  readonly matchId: string
  readonly queue: string
  /** The status of that match, so a rematch's lobby counts as `ended`. */
  readonly status: 'lobby' | 'running' | 'ended'
  readonly text: string
  /** Aborts when the request times out or the client disconnects. */
  readonly signal: AbortSignal
}

/**
 * Runs after a session starts, relocates or ends. The hook runs in the process that made the change. Delivery is at
 * most once, so a crash can lose an event. The server does not await the hook, and logs any error that the hook throws.
 */
export type OnSessionEvent = (event: SessionEvent) => unknown

export interface SessionEvent {
  /** `ended` means that the session exited, expired or was replaced by a new session. */
  readonly type: 'started' | 'relocated' | 'ended'
  readonly session: Session
}

/**
 * Receives the webhooks of every queue that has no `webhook` URL. It runs on any server, at least once for each event.
 * If it throws or takes more than 5 seconds, the event is retried for 24 hours.
 */
export type OnMatchEvent = (event: MatchEvent) => unknown

/** The body of the webhook, plus its ID. */
export type MatchEvent = (MatchTurnEvent | MatchEndedEvent) & {
  /** The same for every delivery of an event. Use it to skip duplicates. */
  readonly id: string
  readonly timestamp: string
  /** Aborts when the delivery times out. */
  readonly signal: AbortSignal
}

/** A turn in an asynchronous match has been open for 10 to 30 seconds. */
export interface MatchTurnEvent {
  readonly type: 'match.turn'
  readonly data: {
    readonly match_id: string
    readonly queue: string
    /** The members who must act. */
    readonly user_ids: readonly string[]
    /** When the match's timer is due, or null if it has none. */
    readonly deadline_at: string | null
    readonly summary: unknown
  }
}

/** A match has ended. */
export interface MatchEndedEvent {
  readonly type: 'match.ended'
  readonly data: {
    readonly match_id: string
    readonly queue: string
    readonly pool: string
    readonly private: boolean
    readonly region: string
    readonly settings: unknown
    readonly started_at: string
    readonly ended_at: string
    readonly end_reason: EndReason
    readonly result: unknown
    readonly teams: readonly (readonly { user_id: string; skill: number; data: unknown }[])[]
    readonly left: readonly string[]
  }
}

/** Stands in for the URL of a queue whose webhooks go to the hook. No queue file can contain it. */
const MATCH_EVENT_HOOK = 'onMatchEvent'

/** A hook threw an unexpected error, which must not be shown to the client. */
class HookFailedError extends OperatingError {
  readonly code = 'hook_failed'
}

export function guardStarts(beforeStart: BeforeStart, region: string): StartGuard {
  return async (userId, context) => {
    await runHook('beforeStart', context, async (signal) => beforeStart({ userId, region, signal }))
  }
}

export function guardTickets(beforeTicket: BeforeTicket): TicketGuard {
  return async (userId, request, context) => {
    const { queue, pool, lobby } = request
    const attempt = {
      userId,
      queue,
      pool,
      lobby,
      listed: request.isListed === true,
      skill: request.skill,
      data: JSON.parse(request.dataJson ?? 'null'),
      profile: parseWithEscapedKeys(request.profileJson ?? 'null'),
    }
    const changes = await runHook('beforeTicket', context, async (signal) =>
      beforeTicket({ ...attempt, signal }),
    )

    const parsed = ticketChanges.safeParse({
      skill: changes?.skill,
      data: changes?.data,
      profile: changes?.profile,
    })
    if (!parsed.success) {
      const reasons = parsed.error.issues.map(({ path, message }) => `${path.join('.')} ${message}`)
      const message = `The beforeTicket hook returned an invalid ticket: ${reasons.join('; ')}.`
      logFailure(context.log, 'beforeTicket', message)
      // Clients retry `hook_failed`, like other 5xx responses, but the hook would return the same value again.
      throw new RequestRejectedError('invalid_request', message)
    }

    const { skill = request.skill, data = request.dataJson, profile } = parsed.data
    return {
      ...request,
      skill,
      dataJson: data,
      ...(profile !== undefined && { profileJson: profile, isProfileLocked: true }),
    }
  }
}

export function guardChat(beforeChat: BeforeChat): ChatGuard {
  return (message, match, context) =>
    runHook('beforeChat', context, async (signal) => {
      const status = match.status === 'lobby' || match.status === 'ended' ? match.status : 'running'
      const text = await beforeChat({ ...message, queue: match.queue, status, signal })
      if (text === undefined) return message.text

      const { data, error } = chatText.safeParse(text)
      if (error) throw new TypeError(`The text that the hook returns ${error.issues[0]?.message}.`)
      return data
    })
}

/** Runs a hook within the request's deadline. If the hook fails or times out, the request fails. */
function runHook<T>(
  name: string,
  { deadline, log }: RequestContext,
  hook: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const result = hook(deadline.signal).catch((error: unknown) => {
    if (isClientError(error)) throw error
    if (!deadline.expired) logFailure(log, name, error)
    throw new HookFailedError(`the ${name} hook failed`)
  })
  return within(deadline, `the ${name} hook`, result)
}

/** Returns a function that calls the hook and never throws. */
export function emitSessionEvents(onSessionEvent: OnSessionEvent | undefined, log: Logger): SessionListener {
  if (!onSessionEvent) return () => {}
  const errors = { reportError: (error: unknown) => logFailure(log, 'onSessionEvent', error) }
  // Pass a copy, so that the hook cannot mutate a session that the server is still using.
  return (type, session) =>
    runGuarded(errors, async () => onSessionEvent({ type, session: structuredClone(session) }))
}

/** Makes the hook a receiver of webhooks, so that it gets their retries and their metrics. */
export function routeMatchEvents(
  onMatchEvent: OnMatchEvent | undefined,
  queues: Queues,
  webhooks: WebhookClient,
): { readonly queues: Queues; readonly webhooks: WebhookClient } {
  if (!onMatchEvent) return { queues, webhooks }

  const send: WebhookClient['send'] = async (url, id, body, deadline) => {
    if (url !== MATCH_EVENT_HOOK) return webhooks.send(url, id, body, deadline)

    const event = { ...JSON.parse(body), id, signal: deadline.signal }
    await within(deadline, 'the onMatchEvent hook', Promise.resolve(onMatchEvent(event)))
  }
  // A server without the hook neither records nor sweeps these webhooks, so its queue needs a different digest.
  const withHook = (queue: Queue): Queue =>
    queue.webhook === undefined ? { ...queue, webhook: MATCH_EVENT_HOOK, digest: `${queue.digest}+` } : queue
  return { queues: mapQueues(queues, withHook), webhooks: { send } }
}

/** A server without the hook cannot run tasks, so its queues with rules need different digests. */
export function addTaskHookToDigests(onTask: OnTask | undefined, queues: Queues): Queues {
  if (!onTask) return queues
  return mapQueues(queues, (queue) => (queue.rules ? { ...queue, digest: `${queue.digest}*` } : queue))
}

function mapQueues(queues: Queues, change: (queue: Queue) => Queue): Queues {
  return new Map(queues.entries().map(([name, queue]) => [name, change(queue)]))
}

function logFailure(log: Logger, hook: string, error: unknown): void {
  log.error('a hook failed', {
    hook,
    error: errorMessage(error),
    stack: isError(error) ? error.stack : undefined,
  })
}
