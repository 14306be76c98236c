import { type Parser, peerAddress, quote } from '../../platform/config/parsers.ts'
import { KEYSPACE } from '../storage/cassandra/options.ts'

/** The options of `CREATE KEYSPACE … WITH replication`. */
export type Replication = Readonly<Record<string, string | number>>

const DEFAULT_PORT = 9042
const MAX_CONTACT_POINTS = 64
const MAX_REPLICAS = 99
/** Data center names must not contain quotes, because the names are interpolated into CQL strings. */
const DATA_CENTER_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/

/** Parses `a, b:9043, [::1]` into `a:9042`, `b:9043` and `[::1]:9042`. */
export const contactPoints: Parser<readonly string[]> = (value) => {
  const entries = value.split(',').map((entry) => contactPoint(entry.trim()))
  if (entries.length <= MAX_CONTACT_POINTS) return [...new Set(entries)]
  throw new Error(
    `too many hosts (${entries.length}); list at most ${MAX_CONTACT_POINTS}, and the driver discovers the rest`,
  )
}

function contactPoint(entry: string): string {
  const hasPort = entry.includes(':') && !entry.endsWith(']')
  try {
    return peerAddress(hasPort ? entry : `${entry}:${DEFAULT_PORT}`)
  } catch {
    throw new Error(`${quote(entry)} is not a valid host or host:port (write IPv6 addresses in brackets)`)
  }
}

export const keyspace: Parser<string> = (value) => {
  if (KEYSPACE.test(value)) return value.toLowerCase()
  throw new Error(
    `${quote(value)} is not a valid keyspace name: use a letter followed by up to 47 letters, digits or "_"`,
  )
}

const REPLICATION_HINT = 'use a value such as SimpleStrategy:3 or NetworkTopologyStrategy:eu=3,us=3,asia=3'

/** Parses `SimpleStrategy:3`, `NetworkTopologyStrategy:eu=3,us=3,asia=3` or a CQL replication map. */
export const replication: Parser<Replication> = (value) => {
  const pairs = value.startsWith('{') ? parseCqlMap(value) : parseShortForm(value)
  const options = new Map(pairs.map(([name, option]) => [name.trim(), option.trim()]))
  const strategy = options.get('class') ?? ''
  options.delete('class')
  const optionNames = [...options.keys()]
  const hasNoDuplicates = optionNames.length + 1 === pairs.length
  if (!hasNoDuplicates || !acceptsOptions(strategy, optionNames))
    throw new Error(`${quote(value)} is not a valid replication setting; ${REPLICATION_HINT}`)
  return {
    class: strategy,
    ...Object.fromEntries([...options].map(([name, count]) => [name, parseReplicaCount(name, count)])),
  }
}

function acceptsOptions(strategy: string, names: readonly string[]): boolean {
  if (strategy === 'SimpleStrategy') return names.length === 1 && names[0] === 'replication_factor'
  return (
    strategy === 'NetworkTopologyStrategy' &&
    names.length > 0 &&
    names.every((name) => DATA_CENTER_NAME.test(name))
  )
}

function parseReplicaCount(name: string, count: string): number {
  const number = Number(count)
  if (/^\d+$/.test(count) && number >= 1 && number <= MAX_REPLICAS) return number
  throw new Error(
    `the replica count ${quote(count)} for ${name} is not a whole number from 1 to ${MAX_REPLICAS}`,
  )
}

type Pair = readonly [name: string, value: string]

function parseShortForm(value: string): Pair[] {
  const [strategy = '', ...rest] = value.split(':')
  const counts = rest.join(':').split(',')
  return [['class', strategy], ...counts.map(parsePair)]
}

function parsePair(count: string): Pair {
  const [name = '', ...number] = count.split('=')
  return number.length === 0 ? ['replication_factor', name] : [name, number.join('=')]
}

/** A malformed map has no pairs, so it is rejected for its lack of a strategy. */
function parseCqlMap(value: string): Pair[] {
  try {
    const map: object = JSON.parse(value.replaceAll("'", '"'))
    return Object.entries(map).map(([name, option]) => [name, String(option)])
  } catch {
    return []
  }
}
