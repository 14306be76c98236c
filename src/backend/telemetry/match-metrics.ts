import type { createRegistry } from '../../platform/metrics-registry.ts'
import { TASK_OUTCOMES } from '../matches/ports.ts'
import { CHAT_DROP_REASONS, type MatchmakingMetrics } from '../matchmaking/ports.ts'

const WAIT_BUCKETS_SECONDS = [0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 900]

export function createMatchMetrics(registry: ReturnType<typeof createRegistry>): MatchmakingMetrics {
  const { counter, histogram, gauges } = registry
  const queueCounter = <Label extends string = never>(name: string, help: string, ...labels: Label[]) =>
    counter<Label | 'queue'>(name, help, 'queue', ...labels)
  const tickets = queueCounter(
    'tickets_total',
    'Tickets by outcome: created, matched, canceled, timed_out or rejected.',
    'outcome',
  )
  const waits = histogram(
    'ticket_wait_seconds',
    'Time from the creation of a ticket to the start of its match.',
    WAIT_BUCKETS_SECONDS,
    'queue',
  )
  const matches = queueCounter('matches_total', 'Matches that were proposed, started or voided.', 'event')
  const ends = queueCounter(
    'matches_ended_total',
    'Matches that ended, by reason: finished, abandoned, expired, server_lost or rules_failed.',
    'reason',
  )
  const failovers = queueCounter('match_failovers_total', 'Failovers to a new game server.')
  const allocations = queueCounter(
    'allocator_calls_total',
    'Calls to the allocator, by region and outcome: ok, starting (202), no_capacity (429 or 503), rejected (400 or 422), error or timeout.',
    'to_region',
    'outcome',
  )
  const webhooks = queueCounter(
    'webhooks_total',
    'Attempts to deliver a match result, by outcome: delivered, failed, overdue (a failure over 5 minutes after the match ended) or dropped (the last attempt failed).',
    'outcome',
  )
  const turns = queueCounter(
    'turn_notifications_total',
    'Attempts to deliver a turn notification, by outcome: delivered, failed, overdue or dropped.',
    'outcome',
  )
  const rulesFailures = queueCounter(
    'rules_failures_total',
    'Events and views that the rules did not complete, by reason: error, timeout or throttled. Repeats on the same state count once.',
    'reason',
  )
  const taskRuns = queueCounter(
    'task_runs_total',
    'Runs of tasks, by outcome: answered, canceled, error, timeout, rejected (by the rules) or no_hook. After the last four, the task runs again.',
    'outcome',
  )
  const stuckTaskRuns = queueCounter(
    'stuck_task_runs_total',
    'Failed runs of tasks, from the fifth attempt.',
    'outcome',
  )
  const waitingForCapacity = new Map<string, number>()
  const offers = queueCounter(
    'offer_batches_total',
    'Batches of tickets that this server sent to a matcher or received as a matcher.',
    'direction',
  )
  const rounds = queueCounter('matcher_rounds_total', 'Rounds that the matcher on this server completed.')
  const droppedChat = counter(
    'chat_dropped_total',
    `Accepted chat messages that this server dropped, counted once for each recipient, by reason: ${CHAT_DROP_REASONS.join(', ')}.`,
    'reason',
  )

  // A stored row can name a queue that is not in this server's MATCH_QUEUES file. Such queues share the label
  // `(other)`.
  let queues: readonly string[] = []
  const label = (queue: string) => ({ queue: queues.includes(queue) ? queue : '(other)' })
  return {
    ticketChanged: (queue, outcome) => tickets.inc({ ...label(queue), outcome }),
    ticketMatched(queue, waitSeconds) {
      tickets.inc({ ...label(queue), outcome: 'matched' })
      waits.observe(label(queue), waitSeconds)
    },
    matchChanged: (queue, event) => matches.inc({ ...label(queue), event }),
    matchEnded: (queue, reason) => ends.inc({ ...label(queue), reason }),
    failoverStarted: (queue) => failovers.inc(label(queue)),
    allocatorCalled: (queue, region, outcome) =>
      allocations.inc({ ...label(queue), to_region: region, outcome }),
    waitingForCapacity: (queue, change) =>
      void waitingForCapacity.set(queue, (waitingForCapacity.get(queue) ?? 0) + change),
    webhookSent: (queue, outcome) => webhooks.inc({ ...label(queue), outcome }),
    turnSent: (queue, outcome) => turns.inc({ ...label(queue), outcome }),
    observeDeadlines(sweeps) {
      gauges(
        'deadline_delay_seconds',
        'How far this server is behind in checking the deadlines of the matches that no server follows. Up to about 13 seconds is normal.',
        'queue',
        () => sweeps.map(({ topic, delayMs }) => [topic.queue, delayMs / 1000] as const),
      )
      for (const { topic } of sweeps)
        for (const outcome of ['overdue', 'dropped']) turns.inc({ queue: topic.queue, outcome }, 0)
    },
    rulesFailed: (queue, reason) => rulesFailures.inc({ ...label(queue), reason }),
    taskFinished: (queue, outcome) => taskRuns.inc({ ...label(queue), outcome }),
    taskStuck: (queue, outcome) => stuckTaskRuns.inc({ ...label(queue), outcome }),
    offersTransferred: (queue, direction) => offers.inc({ ...label(queue), direction }),
    roundCompleted: (queue) => rounds.inc(label(queue)),
    chatDropped: (reason, copies) => droppedChat.inc({ reason }, copies),
    observe(names, size) {
      queues = names
      gauges('queue_size', 'Tickets that are waiting in the matcher of this server.', 'queue', () =>
        names.map((queue) => [queue, size(queue).waiting] as const),
      )
      gauges('queue_oldest_wait_seconds', 'Age of the oldest ticket in gamemesh_queue_size.', 'queue', () =>
        names.map((queue) => [queue, size(queue).oldestWaitMs / 1000] as const),
      )
      gauges(
        'matches_waiting_for_capacity',
        'Running matches that found no free game server and will retry from this server.',
        'queue',
        () => names.map((queue) => [queue, waitingForCapacity.get(queue) ?? 0] as const),
      )
      // Initialize each counter to 0. Otherwise, Prometheus's `rate` function would miss the first increment, and the
      // alert on that rate would not fire.
      for (const reason of CHAT_DROP_REASONS) droppedChat.inc({ reason }, 0)
      for (const queue of names) {
        waits.zero({ queue })
        rounds.inc({ queue }, 0)
        for (const event of ['proposed', 'started']) matches.inc({ queue, event }, 0)
        for (const outcome of ['overdue', 'dropped']) webhooks.inc({ queue, outcome }, 0)
        for (const reason of ['error', 'timeout', 'throttled']) rulesFailures.inc({ queue, reason }, 0)
        for (const outcome of TASK_OUTCOMES) taskRuns.inc({ queue, outcome }, 0)
        for (const outcome of TASK_OUTCOMES) stuckTaskRuns.inc({ queue, outcome }, 0)
        for (const direction of ['sent', 'received']) offers.inc({ queue, direction }, 0)
      }
    },
  }
}
