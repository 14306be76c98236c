import type { SystemCall } from './strace.ts'

/**
 * Detects responses that are sent before their data is durable.
 *
 * An LMDB commit writes its pages, flushes them, and then durably writes the meta page. A request and its response must
 * therefore be separated by a write to the data file, a flush, a meta page write, and a flush of that page, in that
 * order.
 */

export interface Exchange {
  readonly connection: string
  readonly response: string
  readonly requestedS: number
  readonly respondedS: number
}

interface FileCall {
  readonly kind: 'write' | 'flush'
  readonly startedS: number
  readonly endedS: number
  /** True if the file was opened for synchronous writes, so the write returns only once the data is on disk. */
  readonly isDurable: boolean
}

export const FLUSH_CALLS = ['fdatasync', 'fsync']
export const WATCHED_CALLS =
  'openat,pwrite64,pwritev,pwritev2,fdatasync,fsync,read,recvfrom,recvmsg,write,writev,sendto,sendmsg'.split(
    ',',
  )

const DATA_FILE = /^(\d+)<[^>]*\/data-v\d+\.mdb>/
const CONNECTION = /^\d+<(TCP.*?\])>, (?:\[\{iov_base=)?"(.*)/
const FLUSHES = new Set(FLUSH_CALLS)
const FILE_WRITES = new Set(['write', 'writev', 'pwrite64', 'pwritev', 'pwritev2'])
const READS = new Set(['read', 'recvfrom', 'recvmsg'])

/** Returns the successful game POST requests, with the times at which the server received them and responded. */
export function exchanges(calls: readonly SystemCall[]): Exchange[] {
  const open = new Map<string, number>()
  const found: Exchange[] = []
  for (const call of calls) {
    const [, connection, text] = CONNECTION.exec(call.arguments) ?? []
    if (connection === undefined || text === undefined || call.result <= 0) continue
    if (READS.has(call.name) && text.startsWith('POST /game/')) open.set(connection, call.endedS)
    const response = /^HTTP\/1\.1 (2\d\d)/.exec(text)?.[1]
    const requestedS = open.get(connection)
    if (READS.has(call.name) || response === undefined || requestedS === undefined) continue
    open.delete(connection)
    found.push({ connection, response, requestedS, respondedS: call.startedS })
  }
  return found
}

/** Returns the exchanges whose response was sent before the data was on disk. */
export function prematureResponses(calls: readonly SystemCall[]): Exchange[] {
  const all = exchanges(calls)
  const file = fileCalls(calls)
  return all.filter((exchange) => {
    const { requestedS, respondedS } = exchange
    const between = file.filter(({ startedS, endedS }) => startedS > requestedS && endedS < respondedS)
    if (!hasCommit(between)) return true
    const isAlone = all.every(
      (other) => other === exchange || other.respondedS < requestedS || other.requestedS > respondedS,
    )
    // With no concurrent requests, every write belongs to this request, so all writes must be complete and flushed.
    return (
      isAlone &&
      !allFlushed(
        file.filter(({ startedS }) => startedS > requestedS && startedS < respondedS),
        respondedS,
      )
    )
  })
}

function fileCalls(calls: readonly SystemCall[]): FileCall[] {
  const durable = new Set<string>()
  return calls.flatMap(({ name, arguments: args, result, startedS, endedS }): FileCall[] => {
    if (name === 'openat') {
      if (/data-v\d+\.mdb"/.test(args) && /O_D?SYNC/.test(args)) durable.add(String(result))
      return []
    }
    const descriptor = DATA_FILE.exec(args)?.[1]
    if (descriptor === undefined || result < 0) return []
    if (FLUSHES.has(name)) return [{ kind: 'flush', startedS, endedS, isDurable: true }]
    if (!FILE_WRITES.has(name)) return []
    return [{ kind: 'write', startedS, endedS, isDurable: durable.has(descriptor) }]
  })
}

function hasCommit(calls: readonly FileCall[]): boolean {
  const pages = calls.find(({ kind }) => kind === 'write')
  const flush = pages && calls.find(({ kind, startedS }) => kind === 'flush' && startedS > pages.endedS)
  const meta = flush && calls.find(({ kind, startedS }) => kind === 'write' && startedS > flush.endedS)
  return meta !== undefined && isFlushed(meta, calls)
}

function allFlushed(calls: readonly FileCall[], byS: number): boolean {
  return calls.every((call) => call.endedS < byS && (call.kind === 'flush' || isFlushed(call, calls)))
}

function isFlushed(write: FileCall, calls: readonly FileCall[]): boolean {
  return write.isDurable || calls.some(({ kind, startedS }) => kind === 'flush' && startedS > write.endedS)
}
