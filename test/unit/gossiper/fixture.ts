import { readFileSync } from 'node:fs'
import request, { type Response } from 'supertest'
import { silentLogger } from '#src/base/logger-port.ts'
import { createGossiperApp } from '#src/gossiper/app.ts'
import type { GossiperAppDeps } from '#src/gossiper/router.ts'
import { loadPageRenderer } from '#src/platform/http/web-files.ts'
import { plainBoard } from '#support/backend/score-samples.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { noGossiperEvents } from '#support/no-events.ts'

/** A gossiper's app, its board, and a supertest client for it. */
export function gossiperFixture(overrides: Partial<GossiperAppDeps> = {}) {
  const board = plainBoard()
  const app = createGossiperApp({
    id: 'node1',
    board,
    runtime: manualRuntime().runtime,
    log: silentLogger,
    events: noGossiperEvents,
    metrics: async () => ({ contentType: 'text/plain', text: 'rounds 0\n' }),
    saved: async () => {},
    renderPage: (page) => loadPageRenderer().players(page, { script: 'page.js', styles: ['page.css'] }),
    ...overrides,
  })
  const api = request(app)
  /** Sends the body unchanged. */
  const gossip = (body: string | Buffer, type = 'application/json') =>
    api
      .post('/gossip')
      .type(type)
      .serialize((bytes) => bytes)
      .send(body)
  return { app, board, api, gossip }
}

export const toProblem = ({ status, type, body }: Response) => ({ ...body, status, type })

const CERTIFICATES = new URL('../../support/certificates/', import.meta.url)
export const certificate = (name: string) => readFileSync(new URL(`${name}.pem`, CERTIFICATES), 'utf8')
