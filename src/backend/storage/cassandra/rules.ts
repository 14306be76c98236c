import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { every, type Runtime } from '../../../base/runtime-port.ts'
import type { ClusterValues } from '../../regions/cluster-secret.ts'
import { DifferentRulesError, StoreUnavailableError } from '../../sessions/errors.ts'
import {
  DEFAULT_RULES,
  describeRules,
  sameRules,
  SESSION_POLICIES,
  type SessionPolicy,
  type SessionRules,
} from '../../sessions/session.ts'
import { CassandraStartError } from './options.ts'

const POLICY = 'session_policy'
const TTL = 'session_ttl_ms'

/**
 * Stores `rules` in the keyspace's settings if there are none, and returns the stored ones. Of servers that start together
 * with different rules only the one that stored the policy stores the TTL too, so the rules are never mixed.
 */
export async function settleRules(settings: ClusterValues, rules: SessionRules): Promise<SessionRules> {
  const policy = knownPolicy(await settings.replace(POLICY, undefined, rules.policy))
  if (policy !== rules.policy) return { ...DEFAULT_RULES, ...(await readRules(settings)), policy }
  return { policy, ttlMs: Number(await settings.replace(TTL, undefined, String(rules.ttlMs))) }
}

/** `undefined`: the keyspace has no rules yet. */
export async function readRules(settings: ClusterValues): Promise<Partial<SessionRules> | undefined> {
  const [policy, ttl] = await Promise.all([settings.read(POLICY), settings.read(TTL)])
  if (policy === undefined && ttl === undefined) return undefined
  return {
    ...(policy !== undefined && { policy: knownPolicy(policy) }),
    ...(ttl !== undefined && { ttlMs: Number(ttl) }),
  }
}

export async function writeRules(settings: ClusterValues, { policy, ttlMs }: SessionRules): Promise<void> {
  await write(settings, POLICY, policy)
  await write(settings, TTL, String(ttlMs))
}

async function write(settings: ClusterValues, name: string, value: string): Promise<void> {
  let stored = await settings.read(name)
  while (stored !== value) stored = await settings.replace(name, stored, value)
}

function knownPolicy(stored: string | undefined): SessionPolicy {
  const policy = SESSION_POLICIES.find((known) => known === stored)
  if (policy) return policy
  throw new CassandraStartError(
    `the keyspace keeps sessions by the policy "${stored}", which this version does not know; use a newer one`,
  )
}

export function checkRules(keyspace: string, stored: SessionRules, own: SessionRules): void {
  if (sameRules(stored, own)) return
  throw new DifferentRulesError(`keyspace ${keyspace}`, stored, own)
}

/** A change of the rules is noticed within this time. */
export const RULES_CHECK_MS = 10_000

export type ReadRules = () => Promise<SessionRules | undefined>

/** Detects a change of the stored rules while the server runs. The server then refuses starts and keep-alives. */
export class RulesWatch {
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
      `the session rules were changed to ${describeRules(this.#changedTo)} and this server has ` +
        `${describeRules(this.#rules)}: restart it with the same`,
    )
  }

  async check(): Promise<void> {
    if (this.#changedTo) return
    try {
      const found = await this.#read()
      if (!found || sameRules(found, this.#rules)) return
      this.#changedTo = found
      this.#log.error('the session rules were changed under this server; it serves no more starts', {
        stored: describeRules(found),
        own: describeRules(this.#rules),
      })
    } catch (error) {
      this.#log.debug('the session rules cannot be read now', { error: errorMessage(error) })
    }
  }
}
