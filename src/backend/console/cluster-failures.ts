import { z } from 'zod'
import type { ReportDiscard } from '../../base/discards.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { Semaphore } from '../../base/semaphore.ts'
import { entryList, readEntries, readValue } from '../../platform/tolerant-reader.ts'
import { type RecentFailure, type RecentFailures, serializeCall } from '../matches/rules/recent-failures.ts'
import type { Mesh } from '../regions/discovery/mesh-port.ts'
import { type FailureList, type RulesFailure, rulesFailure } from '../schemas/rules-failure.ts'

/** A call can exceed the 32 KiB of a mesh message, so it is sent in parts. A character takes up to 3 bytes. */
const PART_LENGTH = 10_000
/** Leaves most of the mesh's query slots for matches. */
const MAX_QUERIES = 50
const KIND = 'rules_failures'

const failuresRequest = z.discriminatedUnion('type', [
  z.object({ type: z.literal('list'), matchId: z.string().optional() }),
  z.object({ type: z.literal('read'), matchId: z.string(), bugId: z.string(), offset: z.int().min(0) }),
  z.object({ type: z.literal('erase'), userId: z.string() }),
])
const failuresResponse = z.object({ failures: entryList, part: z.string().optional() })

export interface ClusterFailuresDeps {
  readonly own: RecentFailures
  readonly mesh: Pick<Mesh, 'queryReports'>
  readonly reportDiscard: ReportDiscard
}

/**
 * Queries the `RecentFailures` of every server, including this one. It caches nothing, so an erasure misses no copy.
 */
export class ClusterFailures {
  readonly #deps: ClusterFailuresDeps
  readonly #slots = new Semaphore(MAX_QUERIES)

  constructor(deps: ClusterFailuresDeps) {
    this.#deps = deps
  }

  respond(message: unknown): object {
    const { own, reportDiscard } = this.#deps
    const request = readValue(failuresRequest, message, KIND, reportDiscard)
    if (request?.type === 'list') return { failures: own.list(request.matchId).map(summarize) }
    if (request?.type === 'erase') own.erase(request.userId)
    if (request?.type !== 'read') return {}

    const failure = own.list(request.matchId).find(({ bugId }) => bugId === request.bugId)
    if (failure) failure.callJson ??= serializeCall(failure)
    return { part: failure?.callJson?.slice(request.offset, request.offset + PART_LENGTH) }
  }

  async list(matchId: string | undefined, deadline: Deadline): Promise<FailureList> {
    const { responses, silent } = await this.#query({ type: 'list', matchId }, deadline)
    const all = responses
      .flatMap(({ failures = [] }) => readEntries(rulesFailure, failures, KIND, this.#deps.reportDiscard))
      .sort((a, b) => Date.parse(b.failed_at) - Date.parse(a.failed_at))
    const byBug = Map.groupBy(all, (failure) => failure.bug_id)
    return {
      failures: [...byBug.values()].flatMap(([newest]) => newest ?? []),
      unresponsive_servers: [...silent],
    }
  }

  /** Returns the call as JSON, or undefined if no server sends all of it. */
  async read(matchId: string, bugId: string, deadline: Deadline): Promise<string | undefined> {
    let json = ''
    let holder: string | undefined
    for (;;) {
      const { responses } = await this.#query(
        { type: 'read', matchId, bugId, offset: json.length },
        deadline,
        holder,
      )
      const { from, part } = responses.find((response) => response.part !== undefined) ?? {}
      if (part === undefined) return undefined

      holder = from
      json += part
      if (part.length < PART_LENGTH) return json
    }
  }

  /**
   * A half-dead server must not block every erasure, so this does not need its response.
   * Its failures expire within a day.
   */
  async erase(userId: string, deadline: Deadline): Promise<void> {
    this.#deps.own.erase(userId)
    await this.#query({ type: 'erase', userId }, deadline)
  }

  #query(request: z.infer<typeof failuresRequest>, deadline: Deadline, to?: string) {
    const { mesh, reportDiscard } = this.#deps
    return this.#slots.run(async () => {
      deadline.throwIfExpired('querying the other servers')
      const { responses, silent } = await mesh.queryReports('failures', request, to)
      const parse = (response: unknown) => readValue(failuresResponse, response, KIND, reportDiscard)
      return { responses: [...responses].map(([from, response]) => ({ from, ...parse(response) })), silent }
    })
  }
}

function summarize({
  bugId,
  match,
  step: { type, ...fields },
  message,
  source,
  atMs,
}: RecentFailure): RulesFailure {
  return {
    bug_id: bugId,
    match_id: match.matchId,
    queue: match.queue,
    failed_at: new Date(atMs).toISOString(),
    event: Object.keys(fields).length === 0 ? type : toLine(`${type} ${JSON.stringify(fields)}`, 150),
    message: toLine(message, 200),
    source: source?.slice(-80),
  }
}

/** A player can choose this text, so it loses its control characters and bidirectional marks. */
function toLine(text: string, maxLength: number): string {
  const line = text.replace(/[\s\p{C}]+/gu, ' ')
  return line.length > maxLength ? `${line.slice(0, maxLength).toWellFormed()}…` : line
}
