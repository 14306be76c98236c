import type { MatchConfigs } from '../backend/matches/match-config.ts'
import type {
  AffectedMatches,
  QueueChange,
  RolloutCheck,
  RulesFailure,
} from '../backend/matches/rollout-check.ts'
import type { Finding } from '../backend/storage/cassandra/checks/findings.ts'
import { SHELL_COMMAND } from './terminal.ts'

const USE_NEW_QUEUE =
  'keep this queue as it was until its matches have ended, and make the change in a new queue'

const RAISE_LIMIT = 'to check more matches, raise --scan-seconds'
const END_MATCH = `${SHELL_COMMAND} matches end MATCH_ID`

const CHANGES: Readonly<Record<QueueChange, { readonly problem: string; readonly remedy: string }>> = {
  missing: {
    problem: 'is missing from MATCH_QUEUES',
    remedy: `keep the queue under this name until its matches have ended, or end them: ${END_MATCH}`,
  },
  async_changed: { problem: 'would change its async setting', remedy: USE_NEW_QUEUE },
  rules_added: { problem: 'would gain rules', remedy: USE_NEW_QUEUE },
  rules_removed: { problem: 'would lose its rules', remedy: USE_NEW_QUEUE },
  allocator_removed: { problem: 'would lose its allocator', remedy: USE_NEW_QUEUE },
}

/** `servedQueues` has the names of the queues that the running servers have. */
export function* describeRolloutCheck(
  { queues: checks, rowCount, isComplete, scanError, isSampleComplete }: RolloutCheck,
  queues: MatchConfigs,
  servedQueues: ReadonlySet<string>,
): Generator<Finding> {
  for (const [queue, { openCount, checkedCount, problems, undelivered }] of checks) {
    const ran = checkedCount > 0 ? `, and ran the rules on ${checkedCount}` : ''
    const isPassed = problems.size === 0 && !undelivered && (openCount > 0 || isComplete)
    yield {
      severity: isPassed ? 'ok' : 'note',
      message: `queue ${queue}: found ${countMatches(openCount, 'open')}${ran}`,
    }
    for (const { cause, ...matches } of problems.values())
      yield typeof cause === 'string'
        ? describeChange(queue, cause, matches)
        : describeFailure(queue, cause, matches)
    if (undelivered)
      yield {
        severity: 'error',
        message: `queue ${queue} is missing from MATCH_QUEUES, so the webhook of ${describeMatches(undelivered, 'ended')} would never be delivered`,
        remedy: 'keep the queue under this name until its results have been delivered',
      }
  }

  for (const queue of servedQueues)
    if (!queues.has(queue) && !checks.has(queue)) yield describeRemovedQueue(queue, isComplete)

  if (scanError !== undefined)
    yield {
      severity: 'error',
      message: `the scan failed after ${countMatches(rowCount, 'stored')}, so this result is partial: ${scanError}`,
      remedy: 'run this command again',
    }
  else if (!isComplete)
    yield {
      severity: 'note',
      message: `the scan stopped after ${countMatches(rowCount, 'stored')}, so it may have missed a rare queue or state`,
      remedy: RAISE_LIMIT,
    }
  if (!isSampleComplete)
    yield {
      severity: 'note',
      message: 'the time limit was reached before the rules had run on the whole sample',
      remedy: RAISE_LIMIT,
    }
}

/** Describes a queue that the servers have, and in which the scan found no match. */
function describeRemovedQueue(queue: string, isScanComplete: boolean): Finding {
  const missing = `queue ${queue} is missing from MATCH_QUEUES`
  return isScanComplete
    ? {
        severity: 'warn',
        message: `${missing}, but the servers can still start matches in it`,
        remedy: 'remove a queue only after players have stopped using it',
      }
    : {
        severity: 'error',
        message: `${missing}, and the incomplete scan may have missed its open matches`,
        remedy: 'keep the queue, or raise --scan-seconds until the scan is complete',
      }
}

function describeChange(queue: string, change: QueueChange, matches: AffectedMatches): Finding {
  const { problem, remedy } = CHANGES[change]
  return {
    severity: 'error',
    message: `queue ${queue} ${problem}, which breaks ${describeMatches(matches, 'open')}`,
    remedy,
  }
}

function describeFailure(
  queue: string,
  { step, message, frame }: RulesFailure,
  matches: AffectedMatches,
): Finding {
  const call = step === 'view' || step === 'spectate' ? step : `the ${step} event`
  const reason = frame === undefined ? message : `${message}, ${frame}`
  return {
    severity: 'error',
    message: `queue ${queue}: ${call} fails in ${describeMatches(matches, 'running')}: ${reason}`,
    remedy:
      `make the rules accept the stored states (see "Change the state's format" in docs/build/recipes.md), ` +
      `or, if the deployed rules fail too, end the match: ${END_MATCH}`,
  }
}

function describeMatches({ count, exampleId }: AffectedMatches, adjective: string): string {
  return `${countMatches(count, adjective)} (${count === 1 ? '' : 'such as '}${exampleId})`
}

function countMatches(count: number, adjective: string): string {
  return `${count.toLocaleString('en-US')} ${adjective} ${count === 1 ? 'match' : 'matches'}`
}
