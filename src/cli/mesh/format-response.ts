import { isObject } from '../../base/exact-json.ts'
import type { ControlCommand } from './commands.ts'
import { printable } from '../terminal.ts'
import { formatTable } from '../table.ts'

export interface ShowOptions {
  readonly json: boolean
  /** Prints members as lines instead of a table. */
  readonly lines: boolean
}

/** Formats a node's response as text or JSON. Tolerates responses that have an unexpected shape. */
export function formatResponse(
  command: ControlCommand,
  response: unknown,
  { json, lines }: ShowOptions,
): string {
  if (json) return response === undefined ? '' : jsonLine(response)
  switch (command) {
    case 'members':
      return lines ? memberLines(getRows(response, 'members')) : membersTable(getRows(response, 'members'))
    case 'rtt':
      return rttTable(getRows(response, 'round_trips'))
    case 'keys':
      return (
        table(
          ['KEY', 'VALUE'],
          getRows(response, 'keys').map((row) => [stringify(row['key']), stringify(row['value'])]),
        ) +
        (field(response, 'more') === true
          ? 'More keys are available. Use a longer PREFIX to narrow the list.\n'
          : '')
      )
    case 'get':
      return `${stringify(field(response, 'value'))}\n`
    case 'query':
      return queryLines(response)
    case 'leave':
      return `${stringify(field(response, 'leaving'))} is leaving\n`
    case 'status':
    case 'stats':
      return fields(response)
    default:
      return ''
  }
}

/** Formats one event from a stream. */
export function formatStreamLine(line: unknown, { json }: Pick<ShowOptions, 'json'>): string {
  if (json) return jsonLine(line)
  const { event, key, value, ...rest }: Row = isObject(line) ? line : { value: line }
  if (event === undefined)
    return `${stringify(key)} ${value === undefined ? '(deleted)' : stringify(value)}\n`
  const more = { ...(key !== undefined && { key }), ...(value !== undefined && { value }), ...rest }
  const pairs = Object.entries(more).map(([name, item]) => `${name}=${stringify(item)}`)
  return `${stringify(event)} ${pairs.join(' ')}\n`
}

type Row = Readonly<Record<string, unknown>>

function memberLines(members: readonly Row[]): string {
  const live = members.filter(({ state }) => state === 'alive' || state === 'suspicious')
  return live.map(({ name, address }) => `Member: ${stringify(name)} ${stringify(address)}\n`).join('')
}

function membersTable(members: readonly Row[]): string {
  const rows = members.map((member) => [
    `${stringify(member['name'])}${member['self'] === true ? ' *' : ''}`,
    stringify(member['address']),
    stringify(member['state']),
    milliseconds(member['rtt_ms']),
    dash(member['phi']),
    isObject(member['metadata']) && Object.keys(member['metadata']).length > 0
      ? stringify(member['metadata'])
      : '-',
  ])
  return table(['NAME', 'ADDRESS', 'STATE', 'RTT', 'PHI', 'METADATA'], rows)
}

function rttTable(rows: readonly Row[]): string {
  return table(
    ['NAME', 'ADDRESS', 'STATE', 'RTT'],
    rows.map(({ name, address, state, rtt_ms }) => [
      stringify(name),
      stringify(address),
      stringify(state),
      milliseconds(rtt_ms),
    ]),
  )
}

function queryLines(response: unknown): string {
  const responses = getRows(response, 'responses').map(
    ({ from, ok, payload }) => `${stringify(from)}: ${ok === true ? '' : 'failed: '}${stringify(payload)}\n`,
  )
  const silent = field(response, 'silent')
  const silence = Array.isArray(silent) ? silent.map((name) => `${stringify(name)}: no response\n`) : []
  return [...responses, ...silence].join('')
}

/** Prints one line per field. Nested fields get dotted names. */
function fields(value: unknown, before = ''): string {
  if (!isObject(value)) return `${stringify(value)}\n`
  return Object.entries(value)
    .map(([name, item]) =>
      isObject(item) ? fields(item, `${before}${name}.`) : `${before}${name}: ${stringify(item)}\n`,
    )
    .join('')
}

function table(headers: readonly string[], rows: ReadonlyArray<readonly string[]>): string {
  return `${formatTable(headers, rows)}\n`
}

function getRows(response: unknown, name: string): readonly Row[] {
  const list = field(response, name)
  return Array.isArray(list) ? list.filter(isObject) : []
}

function field(response: unknown, name: string): unknown {
  return isObject(response) ? response[name] : undefined
}

function milliseconds(value: unknown): string {
  return typeof value === 'number' ? `${value} ms` : '-'
}

function dash(value: unknown): string {
  return value === null || value === undefined ? '-' : stringify(value)
}

function stringify(value: unknown): string {
  return printable(typeof value === 'string' ? value : (JSON.stringify(value) ?? ''))
}

function jsonLine(value: unknown): string {
  return `${printable(JSON.stringify(value))}\n`
}
