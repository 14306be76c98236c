import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Webhook } from 'standardwebhooks'
import { errorMessage } from '#src/base/errors.ts'
import type { Env } from '#support/server-process.ts'
import { Connection, type HttpRequest, type HttpResponse } from './connection.ts'
import { Deployment, type StudioRequest } from './deployment.ts'
import { findDifferences } from './differences.ts'
import { type Fixture, readFixture } from './fixtures.ts'

/** What a version did when it restarted on the data of its export. Every step is safe to repeat. */
export interface Recording {
  readonly settings: Env
  readonly restartedAtMs: number
  readonly steps: readonly Step[]
}

export type Step = { readonly title: string } & (HttpStep | SocketStep | WebhookStep | MetricsStep)

interface HttpStep {
  readonly request: HttpRequest
  readonly response: HttpResponse
}

interface SocketStep {
  readonly socket: string
  readonly send: object
  readonly receive: readonly { readonly type: string }[]
}

interface WebhookStep {
  readonly webhook: object
  readonly id: string
}

interface MetricsStep {
  /** Each is a name and a type. */
  readonly metrics: readonly string[]
  readonly token: string
}

/** Long enough for a timer or a webhook on a busy machine. Only a failing step reaches it. */
const STEP_TIMEOUT_MS = 60_000
const POLL_MS = 10
/** Stays below the rate limits. */
const REPEAT_MS = 500

/**
 * Imports the fixture's export, starts a server and repeats the recording.
 * Returns the differences of the first step that fails.
 */
export async function replay(fixture: Fixture, store: Env = {}): Promise<string[]> {
  const { settings, restartedAtMs, steps } = readFixture(fixture, 'recording.json') as Recording
  await using deployment = await Deployment.create(fixture.folder, { ...settings, ...store })

  let url: string
  try {
    deployment.setClock(restartedAtMs)
    await deployment.run('import', join(fixture.folder, 'export.jsonl'))
    // However long the import took, the downtime must be as recorded.
    deployment.setClock(restartedAtMs)
    url = (await deployment.addServer()).url
  } catch (error) {
    return [errorMessage(error)]
  }
  using connection = new Connection(url)

  function attempt(step: Step): Promise<string[]> | string[] {
    if ('request' in step) return checkResponse(step, connection)
    if ('socket' in step) return checkMessages(step, connection)
    if ('metrics' in step) return checkMetrics(step, connection)
    return checkWebhook(step, deployment.webhooks, settings['MATCH_WEBHOOK_SECRET'] ?? '')
  }

  for (const step of steps) {
    const differences = await repeat(() => attempt(step), STEP_TIMEOUT_MS, REPEAT_MS)
    if (differences.length > 0) return differences.map((difference) => `${step.title}: ${difference}`)
  }
  return []
}

/** Repeats the check until it finds no differences, or the time is up. */
async function repeat(check: () => Promise<string[]> | string[], timeoutMs: number, intervalMs: number) {
  const deadlineMs = performance.now() + timeoutMs
  for (;;) {
    const differences = await check()
    if (differences.length === 0 || performance.now() >= deadlineMs) return differences
    await sleep(intervalMs)
  }
}

async function checkResponse({ request, response }: HttpStep, connection: Connection): Promise<string[]> {
  const { status, body } = await connection.request(request)
  if (status === response.status) return findDifferences(response.body, body)
  return [`${request.route} returned ${response.status}, but now ${status} ${JSON.stringify(body)}`]
}

async function checkMessages({ socket, send, receive }: SocketStep, connection: Connection) {
  const messages = await connection.send(socket, send)

  function checkMessage(recorded: { readonly type: string }): string[] {
    const candidates = messages
      .filter((message) => Object(message).type === recorded.type)
      .map((message) => findDifferences(recorded, message, [`"${recorded.type}" message`]))
    const [closest] = candidates.sort((a, b) => a.length - b.length)
    return (
      closest ?? [`no "${recorded.type}" arrived; the last message was ${JSON.stringify(messages.at(-1))}`]
    )
  }
  return repeat(() => receive.flatMap(checkMessage), REPEAT_MS, POLL_MS)
}

async function checkMetrics({ metrics, token }: MetricsStep, connection: Connection): Promise<string[]> {
  const names = await connection.metricNames(token)
  return metrics.filter((name) => !names.includes(name)).map((name) => `${name} is missing`)
}

function checkWebhook({ id, webhook }: WebhookStep, requests: readonly StudioRequest[], secret: string) {
  const request = requests.find(({ headers }) => headers['webhook-id'] === id)
  if (!request) return [`no request has the webhook-id ${id}`]

  const { headers, body } = request
  const signature = new Webhook(secret).sign(id, new Date(Number(headers['webhook-timestamp']) * 1_000), body)
  return [
    ...findDifferences(signature, headers['webhook-signature'], ['webhook-signature']),
    ...findDifferences(webhook, JSON.parse(body), ['webhook']),
  ]
}
