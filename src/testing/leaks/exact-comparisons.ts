// No state changes in these comparisons, so nothing can have been revealed on purpose.
// If the declaration is true, every difference is a leak.
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import type { RandomStream } from '../../base/rng.ts'
import { pick } from '../playtest/choices.ts'
import { allPaths, firstDifference, jsonAt, replaceAt } from './json-paths.ts'
import { errorLeak, fieldLeak } from './leak-error.ts'
import type { Observer } from './observer.ts'
import { type Change, changeOne } from './secrets.ts'

/** Ann's view has a score that counts Bob's face-down cards. If one of them changes, so does her view. */
export function compareViews(observer: Observer, changes: readonly Change[]): void {
  const stateJson = observer.real.after?.stateJson
  if (stateJson === undefined || changes.length === 0) return

  const real = observer.views(stateJson)
  const second = observer.views(replaceAt(stateJson, changes))
  const path = second && firstDifference(real, second)
  if (path) throw fieldLeak(observer.userId, changes, path, [real, second], 'exact')
}

/**
 * Ann attacks Bob, and the error says he has a shield. A rejected move costs her nothing, and nobody else sees it, so
 * she could probe every hand this way. Neither the rejection nor its message may depend on a secret.
 */
export function compareErrors(observer: Observer, random: RandomStream): void {
  const { call } = observer.real
  const changes = changeOne(observer.secretsBefore, random)
  if (!changes[0]) return

  const stateJson = replaceAt(call.stateJson, changes)
  for (const eventJson of [call.eventJson, probeFor(changes[0].from, call.eventJson, random)]) {
    const real = eventJson === call.eventJson ? observer.real : observer.attempt({ ...call, eventJson })
    const second = observer.attempt({ ...call, eventJson, stateJson })
    if (real.hasFailed || second.hasFailed || real.error === second.error) continue

    const moveJson = jsonAt(parseWithEscapedKeys(eventJson), ['move'])
    throw errorLeak(observer.userId, changes, moveJson, [real.error, second.error])
  }
}

/**
 * Puts a secret's value into the move. A cheater would try to play the king, to see whether the error says who has it.
 */
function probeFor(secretJson: string, eventJson: string, random: RandomStream): string {
  const { move } = Object(parseWithEscapedKeys(eventJson))
  const parts = allPaths(move, ['move'])
  return replaceAt(eventJson, [{ path: pick(random, parts) ?? ['move'], to: secretJson }])
}
