import { once } from 'node:events'
import { type IncomingHttpHeaders, createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

interface Attribute {
  readonly key: string
  readonly value: { readonly stringValue?: string; readonly intValue?: number }
}

interface SentSpan {
  readonly traceId: string
  readonly spanId: string
  readonly parentSpanId?: string
  readonly name: string
  readonly attributes: readonly Attribute[]
}

interface SentTraces {
  readonly resourceSpans: ReadonlyArray<{
    readonly resource: { readonly attributes: readonly Attribute[] }
    readonly scopeSpans: ReadonlyArray<{ readonly spans: readonly SentSpan[] }>
  }>
}

export interface ReceivedSpan extends Omit<SentSpan, 'attributes'> {
  readonly attributes: Readonly<Record<string, unknown>>
  readonly resource: Readonly<Record<string, unknown>>
}

export interface ReceivedExport {
  readonly path: string | undefined
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** A trace collector that accepts OTLP over HTTP. */
export class OtlpReceiver {
  readonly exports: ReceivedExport[] = []
  readonly #server = createServer((request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      this.exports.push({ path: request.url, headers: request.headers, body: Buffer.concat(chunks) })
      if (this.#responds) response.setHeader('content-type', 'application/json').end('{}')
    })
  })
  readonly #responds: boolean

  /** If `responds` is false, the collector accepts requests but never responds. */
  constructor({ responds }: { readonly responds: boolean }) {
    this.#responds = responds
  }

  async listen(): Promise<string> {
    this.#server.listen(0, '127.0.0.1')
    await once(this.#server, 'listening')
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  /** The spans that were received as JSON. */
  get spans(): ReceivedSpan[] {
    const json = this.exports.filter(({ headers }) => headers['content-type'] === 'application/json')
    return json.flatMap(({ body }) =>
      (JSON.parse(body.toString()) as SentTraces).resourceSpans.flatMap(({ resource, scopeSpans }) =>
        scopeSpans.flatMap(({ spans }) =>
          spans.map((span) => ({
            ...span,
            attributes: valuesOf(span.attributes),
            resource: valuesOf(resource.attributes),
          })),
        ),
      ),
    )
  }
}

function valuesOf(attributes: readonly Attribute[]): Record<string, unknown> {
  return Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue ?? value.intValue]))
}

/** Maps each span to its parent. Each span is identified by its name and region. */
export function parentsOf(spans: readonly ReceivedSpan[], clientSpan: string): Record<string, string> {
  const nameOf = ({ name, resource }: ReceivedSpan) => `${String(resource['gamemesh.region'])} ${name}`
  const names = new Map(spans.map((span) => [span.spanId, nameOf(span)]))
  names.set(clientSpan, 'client')
  return Object.fromEntries(spans.map((span) => [nameOf(span), names.get(span.parentSpanId ?? '') ?? 'none']))
}
