import { errorLog } from '../../../base/logger-port.ts'
import { createApplication } from '../../../platform/http/application.ts'
import { type HttpServer, listen } from '../../../platform/http/listen.ts'
import { BodyBudget, createRequestListener } from '../../../platform/http/request-listener.ts'
import { HTML, type Route, textRoute } from '../../../platform/http/router.ts'
import { systemRuntime } from '../../../platform/system-runtime.ts'
import { assetRoutes, filesOfPage, pageTexts } from '../../../platform/http/web-files.ts'
import type { Epidemic } from '../epidemic/epidemic.ts'
import { checkEpidemicOptions } from '../epidemic/settings.ts'
import type { EpidemicOptions } from '../epidemic/options.ts'
import { readParameters } from './parameters.ts'
import { START } from './start.ts'
import { BoundedRuns, rejectionOf } from './bounded-runs.ts'
import { topologyView } from './topology-view.ts'

export interface ServeOptions {
  readonly host: string
  /** 0: any free one. */
  readonly port: number
  /** Called with a line for each request that failed because of a bug. */
  readonly onFault: (line: string) => void
  /** An answer that takes longer is given up. */
  readonly answerTimeoutMs?: number
}

export interface SimulatorServer {
  readonly url: string
  /** Lets answers finish for a moment; requests that take longer are answered with `shutting_down`. */
  close(): Promise<void>
}

/** Serves the live page and its API. `simulation` is what both show at first. Rejects when the address cannot be had. */
export async function serveSimulator({
  simulation: given,
  ...options
}: ServeOptions & { readonly simulation?: EpidemicOptions }): Promise<SimulatorServer> {
  const simulation = { ...START, ...given }
  checkEpidemicOptions(simulation)
  const page = pageTexts().lab(simulation, filesOfPage('lab'))
  const server = await serveRoutes(
    [
      textRoute('/', HTML, page, { 'content-security-policy': PAGE_POLICY }),
      ...assetRoutes(),
      ...runRoutes(simulation),
    ],
    options,
  )
  const { host } = options
  const shownHost = host.includes(':') ? `[${host}]` : host
  return { url: `http://${shownHost}:${server.port}/`, close: () => server.close(CLOSE_GRACE_MS) }
}

function runRoutes(simulation: EpidemicOptions): Route[] {
  const runs = new BoundedRuns()
  const route = (path: string, view: (epidemic: Epidemic) => unknown): Route => ({
    method: 'GET',
    path,
    callers: 'everyone',
    async handle({ raw, context }) {
      try {
        const { searchParams } = new URL(raw.target, 'http://localhost')
        const options = readParameters(searchParams, simulation)
        return { status: 200, body: view(await runs.run(options, context.deadline.signal)) }
      } catch (error) {
        throw rejectionOf(error)
      }
    },
  })
  return [route('/api/stats', (epidemic) => epidemic.report()), route('/api/topology', topologyView)]
}

export const MAX_TARGET_LENGTH = 1_024
const ANSWER_TIMEOUT_MS = 10_000
const CLOSE_GRACE_MS = 200
const MAX_BODY_BYTES = 0
const BOUNDS = { keepAliveMs: 5_000, stalledMs: 30_000, maxConnections: 256 }

/** The page gets nothing from elsewhere, and runs only scripts that this server gave. */
const PAGE_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

/** Nothing may be framed or used by other sites; a page widens the policy by what it needs. */
const SECURITY_HEADERS = {
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
}

export function serveRoutes(
  routes: readonly Route[],
  { host, port, onFault, answerTimeoutMs = ANSWER_TIMEOUT_MS }: ServeOptions,
): Promise<HttpServer> {
  const log = errorLog(onFault)
  const application = createApplication({
    routes,
    runtime: systemRuntime({ log }),
    log,
    requestTimeoutMs: answerTimeoutMs,
    maxTargetLength: MAX_TARGET_LENGTH,
    hosts: { names: [host], servesLocalNames: true, remedy: 'use its address, or localhost' },
    headers: SECURITY_HEADERS,
    toJson: (value) => `${JSON.stringify(value)}\n`,
    notFoundDetail: 'there are /, /api/stats and /api/topology',
  })
  const listener = createRequestListener(application, new BodyBudget(MAX_BODY_BYTES))
  return listen(listener, { host, port, log, bounds: BOUNDS })
}
