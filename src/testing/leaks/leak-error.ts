import { RulesBugError } from '../rules-bug.ts'
import { formatPath, jsonAt, type Path } from './json-paths.ts'
import type { Received } from './observer.ts'
import type { Change } from './secrets.ts'

const MAX_SHOWN_LENGTH = 160
const MAX_SHOWN_CHANGES = 2

const CHANNELS: Record<keyof Received, string> = {
  view: 'their view',
  spectate: "the spectators' view",
  log: 'the log',
  turn: '"turn"',
  summary: 'the summary',
  timerAtMs: 'the timer',
}

const IF_ON_PURPOSE = [
  'These are the states after the event, and the comparison is statistical. If your game reveals this on purpose,',
  'store what was revealed in the state, and make "secrets" leave out what the player now knows or can rule out.',
  'See docs/build/secrets.md.',
]

type InBothWorlds<Value> = readonly [real: Value, second: Value]

export class LeakError extends RulesBugError {
  /** A playtest reports one leak for each channel, because one mistake shows up with many players, cards and fields. */
  readonly channel: string

  constructor(userId: string, channel: string, lines: readonly string[]) {
    super(`${userId} can learn a secret through ${channel}`, lines.join('\n'))
    this.channel = channel
  }
}

/** `field` is where the two worlds differ in what the player has received. */
export function fieldLeak(
  userId: string,
  changes: readonly Change[],
  field: Path,
  received: InBothWorlds<unknown>,
  comparison: 'exact' | 'statistical',
): LeakError {
  const effects = excerpts(received.map((world) => jsonAt(world, field) ?? 'missing')).map(
    (json) => `${formatPath(field)} is ${json}`,
  )
  const advice = comparison === 'statistical' ? IF_ON_PURPOSE : []
  return new LeakError(userId, CHANNELS[field[0] as keyof Received], [
    ...describeWorlds(changes, effects),
    ...advice,
  ])
}

export function errorLeak(
  userId: string,
  changes: readonly Change[],
  moveJson: string | undefined,
  errors: InBothWorlds<string | undefined>,
): LeakError {
  const effects = errors.map(
    (error) =>
      `the move ${shorten(moveJson)} is ${error === undefined ? 'accepted' : `rejected with "${error}"`}`,
  )
  return new LeakError(userId, 'an error', describeWorlds(changes, effects))
}

function describeWorlds(changes: readonly Change[], effects: readonly string[]): string[] {
  return (['from', 'to'] as const).map((world, index) => {
    const secrets = changes
      .slice(0, MAX_SHOWN_CHANGES)
      .map((change) => `${formatPath(['state', ...change.path])} is ${shorten(change[world])}`)
    return `If ${secrets.join(' and ')}, then ${effects[index]}`
  })
}

/** Shortens two values, but keeps the place where they differ. */
function excerpts([a = '', b = '']: readonly string[]): string[] {
  let common = 0
  while (common < a.length && a[common] === b[common]) common++

  const start = common - MAX_SHOWN_LENGTH / 2
  return [a, b].map((json) => shorten(start > 0 ? `…${json.slice(start)}` : json))
}

function shorten(json = ''): string {
  return json.length > MAX_SHOWN_LENGTH ? `${json.slice(0, MAX_SHOWN_LENGTH)}…` : json
}
