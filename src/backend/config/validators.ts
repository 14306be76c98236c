import { makeExactValidator } from 'envalid'
import * as common from '../../platform/config/parsers.ts'
import * as cassandra from './cassandra-parsers.ts'
import * as backend from './parsers.ts'

// envalid's built-in validators are unsuitable: `num` reads "5m" as 5, `port` rejects 0, `bool` is case-sensitive, and
// `url` accepts "localhost:8080".
export const bool = makeExactValidator(common.booleanValue)
export const host = makeExactValidator(common.host)
export const port = makeExactValidator(common.wholeNumber(0, common.MAX_PORT))
export const url = makeExactValidator(common.serverUrl)

interface Range {
  readonly min: number
  readonly max: number
}

export const integer = ({ min, max }: Range) => makeExactValidator(common.wholeNumber(min, max))

export const decimal = ({ min, max }: Range) => makeExactValidator(common.decimal(min, max))

export function seconds({ min, max, allowZero }: Range & { readonly allowZero?: boolean }) {
  const parseToMs = common.seconds(min, max, allowZero)
  return makeExactValidator((value) => parseToMs(value) / 1000)
}

/** Like envalid's `choices`, but case-insensitive. */
export const oneOf = <const Name extends string>(names: readonly Name[]) =>
  makeExactValidator(common.oneOf(names))

export const hostAndPort = makeExactValidator(common.peerAddress)
export const hosts = makeExactValidator(backend.hosts)
export const instanceId = makeExactValidator(backend.instanceId)
export const issuer = makeExactValidator(backend.issuer)
export const location = makeExactValidator(backend.location)
export const playerKey = makeExactValidator(backend.playerKey)
export const regionName = makeExactValidator(backend.regionName)
export const webhookSecrets = makeExactValidator(backend.webhookSecrets)
export const contactPoints = makeExactValidator(cassandra.contactPoints)
export const keyspace = makeExactValidator(cassandra.keyspace)
export const replication = makeExactValidator(cassandra.replication)
