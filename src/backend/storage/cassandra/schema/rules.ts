import { errorMessage } from '../../../../base/errors.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import { every, type Runtime } from '../../../../base/runtime-port.ts'
import type { ClusterValues } from '../../../regions/cluster-secret.ts'
import { RulesMismatchError, StoreUnavailableError } from '../../../sessions/errors.ts'
import { describeRules, sameRules, type SessionRules } from '../../../sessions/session.ts'
import { type CassandraOptions, CassandraStartError, keyspaceName } from '../options.ts'

/** The names of rows in the `settings` table. */
const RULES = 'session_rules'
const REGION_TABLE = 'region_table'

/**
 * Stores the session rules and the region table setting if the keyspace has none yet, and throws if the stored values
 * differ. All servers must agree on the region table, or it would silently miss some sessions.
 */
export async function initSettings(settings: ClusterValues, options: CassandraOptions): Promise<void> {
  const { rules, regionTable = false } = options
  const keyspace = `keyspace ${keyspaceName(options)}`
  const storedRules = parseRules(await settings.replace(RULES, undefined, JSON.stringify(rules))) ?? rules
  if (!sameRules(storedRules, rules)) throw new RulesMismatchError(keyspace, storedRules, rules)
  const storedRegionTable = await settings.replace(REGION_TABLE, undefined, String(regionTable))
  if (storedRegionTable === String(regionTable)) return
  throw new CassandraStartError(
    `${keyspace} was created with CASSANDRA_REGION_TABLE=${storedRegionTable}, which cannot be changed; ` +
      'use that value, or set CASSANDRA_KEYSPACE to a new name',
  )
}

/** Returns undefined if the keyspace has no rules yet. */
export async function readRules(settings: ClusterValues): Promise<SessionRules | undefined> {
  return parseRules(await settings.read(RULES))
}

export async function writeRules(settings: ClusterValues, rules: SessionRules): Promise<void> {
  const value = JSON.stringify(rules)
  let storedValue = await settings.read(RULES)
  while (storedValue !== value) storedValue = await settings.replace(RULES, storedValue, value)
}

function parseRules(storedValue: string | undefined): SessionRules | undefined {
  return storedValue === undefined ? undefined : JSON.parse(storedValue)
}

/** How often a running server checks whether the stored rules have changed. */
export const RULES_CHECK_MS = 10_000

export type ReadRules = () => Promise<SessionRules | undefined>

/** Detects changes to the stored rules. After a change, the server rejects start requests, keep-alives and moves. */
export class RulesWatcher {
  readonly #rules: SessionRules
  readonly #read: ReadRules
  readonly #runtime: Runtime
  readonly #log: Logger
  #changedTo: SessionRules | undefined

  constructor(rules: SessionRules, read: ReadRules, runtime: Runtime, log: Logger) {
    this.#rules = rules
    this.#read = read
    this.#runtime = runtime
    this.#log = log
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#runtime.sleep(RULES_CHECK_MS, signal)
    await every(
      this.#runtime,
      signal,
      () => this.check(),
      () => RULES_CHECK_MS,
    )
  }

  throwIfChanged(): void {
    if (!this.#changedTo) return
    throw new StoreUnavailableError(
      `the session rules were changed to ${describeRules(this.#changedTo)}, but this server uses ` +
        `${describeRules(this.#rules)}; restart it with the new rules`,
    )
  }

  async check(): Promise<void> {
    if (this.#changedTo) return
    try {
      const storedRules = await this.#read()
      if (!storedRules || sameRules(storedRules, this.#rules)) return
      this.#changedTo = storedRules
      this.#log.error(
        'the stored session rules have changed; this server rejects new sessions until it is restarted with the new rules',
        {
          stored: describeRules(storedRules),
          own: describeRules(this.#rules),
        },
      )
    } catch (error) {
      this.#log.debug('failed to read the session rules', { error: errorMessage(error) })
    }
  }
}
