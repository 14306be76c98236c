import type { Request, RequestHandler, Response } from 'express'
import { runGuarded } from '../../../base/runtime-port.ts'
import { FORWARDED_HEADER, PROBLEM_TYPE } from '../../../platform/http/headers.ts'
import type { RequestLocals } from '../../../platform/http/locals.ts'
import { checkJsonObject, parseJsonBytes } from '../../../platform/http/middleware/body.ts'
import { handleError } from '../../../platform/http/middleware/error-handler.ts'
import { openContext, type RequestContextDeps } from '../../../platform/http/middleware/request-context.ts'
import {
  CLIENT_CLOSED_REQUEST,
  type RequestLogDeps,
  requestRecorder,
} from '../../../platform/http/middleware/request-log.ts'
import type { LoadShedder } from '../../../platform/http/middleware/load-shedding.ts'
import { sessionProblemDetails } from '../middleware/middleware.ts'
import {
  encodeBatchResponse,
  type BatchedStart,
  NDJSON_TYPE,
  parseStartBatch,
} from '../../schemas/start-batch.ts'
import { detectForwarding, type ForwardingDeps, type StartMessage } from '../validation/start-request.ts'

/** The HTTP response to one session start request. */
export interface StartOutcome {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: unknown
}

type Start = (message: StartMessage, locals: RequestLocals) => Promise<StartOutcome>

export interface StartBatchDeps extends ForwardingDeps, RequestContextDeps, RequestLogDeps {
  readonly loadShedder: LoadShedder
}

/**
 * Handles a batch of session start requests concurrently, and streams each response as soon as it is ready.
 * Each request gets the same deadline, logging, metrics and tracing as a standalone request.
 */
export function batchHandler(deps: StartBatchDeps, start: Start): RequestHandler {
  const startRecording = requestRecorder(deps)

  async function run(entry: BatchedStart, req: Request, res: Response, aborts: Set<Abort>) {
    const headers = { ...entry.headers, [FORWARDED_HEADER]: req.headers[FORWARDED_HEADER] }
    const head = { method: 'POST', headers, socket: req.socket }
    const isDisconnected = () => res.closed || req.socket.readableEnded
    const locals = { routeName: '/game/start', isProtectedRoute: true } as RequestLocals
    const closeContext = openContext(deps, head, locals, isDisconnected)
    const record = startRecording(head, locals)
    locals.caller = res.locals.caller
    detectForwarding(headers, locals, deps)
    aborts.add(closeContext)

    let outcome: StartOutcome
    try {
      const body = parseJsonBytes(entry.body)
      checkJsonObject(body)
      outcome = await start({ headers, body }, locals)
    } catch (error) {
      const { document, ...problem } = handleError(error, locals, isDisconnected(), sessionProblemDetails)
      outcome = {
        status: document.status,
        headers: { 'content-type': PROBLEM_TYPE, ...problem.headers },
        body: document,
      }
    } finally {
      aborts.delete(closeContext)
      closeContext(false)
    }
    record(isDisconnected() ? CLIENT_CLOSED_REQUEST : outcome.status)
    return outcome
  }

  return async (req, res) => {
    const entries = parseStartBatch(req.body)
    await deps.loadShedder.detectDisconnects()
    res.locals.logging = 'off'
    res.type(NDJSON_TYPE)
    const aborts = new Set<Abort>()
    res.on('close', () => runGuarded(deps.runtime, () => aborts.forEach((abort) => abort(true))))

    let unsent = ''
    const respond = async (entry: BatchedStart, index: number) => {
      const { status, headers, body } = await run(entry, req, res, aborts)
      const isFirst = unsent === ''
      unsent += encodeBatchResponse(index, { status, headers, body: JSON.stringify(body) })
      if (!isFirst) return
      // Sessions that share a store commit finish together. Wait one microtask, so that their responses are sent in one
      // socket write.
      await Promise.resolve()
      res.write(unsent)
      unsent = ''
    }
    const respondToAll = async () => {
      await Promise.all(entries.map(respond))
      res.end()
    }
    // On an unexpected error, destroy the connection. The main server then retries the requests with the same
    // session IDs.
    runGuarded(deps.runtime, respondToAll, () => res.destroy())
  }
}

type Abort = (isAborted: true) => void
