import { callRules, type Realm } from '../backend/matches/rules/calls.ts'
import type { RulesModule, RulesRunner } from '../backend/matches/rules/rules-runner.ts'
import type { Rules } from '../backend/matches/rules/rules.ts'
import { parseWithEscapedKeys } from '../base/exact-json.ts'

/**
 * Runs the rules without the server's sandbox. During each call, the page's own `Math.random`, `Date` and `Temporal`
 * are replaced with the match's. A call has no time limit, and reports no CPU time, so that the engine does not
 * throttle a phone.
 */
export function pageRules(rules: Rules): RulesModule {
  const run: RulesRunner['run'] = (_matchId, call) => {
    const original = { random: Math.random, Date, Temporal: globalThis.Temporal }
    const enter: Realm['enter'] = (nowMs, random) => {
      globalThis.Date = dateAt(original.Date, nowMs)
      // Older browsers have no `Temporal`.
      if (original.Temporal) globalThis.Temporal = temporalAt(original.Temporal, nowMs)
      Math.random = random
      return random
    }

    try {
      return { result: callRules({ rules, parse: parseWithEscapedKeys, enter }, call), cpuMs: 0, reloadMs: 0 }
    } finally {
      Math.random = original.random
      globalThis.Date = original.Date
      if (original.Temporal) globalThis.Temporal = original.Temporal
    }
  }

  return { digest: '', createRunner: () => ({ run }) }
}

function dateAt(RealDate: DateConstructor, nowMs: number): DateConstructor {
  return new Proxy(RealDate, {
    get: (target, key) => (key === 'now' ? () => nowMs : Reflect.get(target, key)),
    apply: () => new RealDate(nowMs).toString(),
    construct: (target, values, subclass) =>
      Reflect.construct(target, values.length === 0 ? [nowMs] : values, subclass),
  })
}

function temporalAt(RealTemporal: typeof Temporal, nowMs: number): typeof Temporal {
  const Now: typeof Temporal.Now = {
    timeZoneId: () => RealTemporal.Now.timeZoneId(),
    instant: () => RealTemporal.Instant.fromEpochMilliseconds(Math.trunc(nowMs)),
    zonedDateTimeISO: (zone = Now.timeZoneId()) => Now.instant().toZonedDateTimeISO(zone),
    plainDateTimeISO: (zone) => Now.zonedDateTimeISO(zone).toPlainDateTime(),
    plainDateISO: (zone) => Now.zonedDateTimeISO(zone).toPlainDate(),
    plainTimeISO: (zone) => Now.zonedDateTimeISO(zone).toPlainTime(),
  }
  return Object.create(RealTemporal, { Now: { value: Now } })
}
