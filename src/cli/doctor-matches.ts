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

const CHANGES: Readonly<Record<QueueChange, { readonly problem: string; readonly remedy: string }>> = {
  missing: {
    problem: 'is missing from MATCH_QUEUES',
    remedy: `keep the queue under this name until its matches have ended, or end them: ${SHELL_COMMAND} matches end MATCH_ID`,
  },
  async_changed: { problem: 'has changed its async setting', remedy: USE_NEW_QUEUE },
  rules_added: { problem: 'now has rules', remedy: USE_NEW_QUEUE },
  rules_removed: { problem: 'no longer has rules', remedy: USE_NEW_QUEUE },
  allocator_removed: { problem: 'no longer has an allocator', remedy: USE_NEW_QUEUE },
}

/** `servedQueues` has the names of the queues that the running servers have. */
export function* describeRolloutCheck(
  { queues: checks, unreadable, rowCount, isComplete }: RolloutCheck,
  queues: MatchConfigs,
  servedQueues: ReadonlySet<string>,
): Generator<Finding> {
  for (const [queue, { openCount, checkedCount, problems }] of checks) {
    const ran = checkedCount > 0 ? `, and ran the rules on ${checkedCount}` : ''
    const isPassed = problems.size === 0 && (openCount > 0 || isComplete)
    yield {
      severity: isPassed ? 'ok' : 'note',
      message: `queue ${queue}: found ${countMatches(openCount, 'open')}${ran}`,
    }
    for (const { cause, ...matches } of problems.values())
      yield typeof cause === 'string'
        ? describeChange(queue, cause, matches)
        : describeFailure(queue, cause, matches)
  }

  for (const queue of servedQueues)
    if (!queues.has(queue) && !checks.has(queue))
      yield {
        severity: 'warn',
        message: `queue ${queue} is missing from MATCH_QUEUES, but the servers can still start matches in it`,
        remedy: 'remove a queue only after players have stopped using it',
      }

  if (unreadable)
    yield {
      severity: 'error',
      message: `this version of Gamemesh cannot read ${describeMatches(unreadable, 'stored')}`,
      remedy: 'deploy the version that wrote them, or wait until they have expired',
    }
  if (!isComplete)
    yield {
      severity: 'note',
      message: `the scan stopped after ${countMatches(rowCount, 'stored')}, so it may have missed a rare queue or state`,
      remedy: 'to read more matches, raise --scan-seconds',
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
    remedy: `make the rules accept the stored states; see "Change the state's format" in docs/rules-recipes.md`,
  }
}

function describeMatches({ count, exampleId }: AffectedMatches, adjective: string): string {
  return `${countMatches(count, adjective)} (${count === 1 ? '' : 'such as '}${exampleId})`
}

function countMatches(count: number, adjective: string): string {
  return `${count.toLocaleString('en-US')} ${adjective} ${count === 1 ? 'match' : 'matches'}`
}
