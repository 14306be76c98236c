import { setTimeout as sleep } from 'node:timers/promises'
import {
  diag,
  DiagLogLevel,
  ROOT_CONTEXT,
  type Span as SdkSpan,
  type SpanContext,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
  type Tracer,
} from '@opentelemetry/api'
import { defaultResource, envDetector, resourceFromAttributes } from '@opentelemetry/resources'
import { NodeSDK } from '@opentelemetry/sdk-node'
import { AlwaysOnSampler, StackContextManager } from '@opentelemetry/sdk-trace'
import type { Logger } from '../../base/logger-port.ts'
import type { Span, SpanAttributes, TraceContext } from '../../base/tracer-port.ts'
import type { RequestTracer } from '../../platform/http/middleware/request-context.ts'
import { type Environment, shareWithLibraries } from '../../platform/config/env.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { version } from '../../platform/version.ts'
import { traceSampler } from './trace-sampler.ts'

/** A stopping server waits so long for the collector to take the last spans. */
const LONGEST_FLUSH_MS = 1_000
/** The SDK writes errors as JSON, with their stack. */
const MESSAGE = /"message":"([^"]+)"/

export interface Tracing {
  readonly tracer: RequestTracer
  /** Sends the last spans. Never rejects. */
  readonly close: () => Promise<void>
}

/**
 * Sends traces by the OpenTelemetry SDK. The sampler decides before the SDK is asked, because spans that are made and thrown
 * away cost nearly as much as those that are sent.
 */
export function openTracing(
  { region, instance, role }: ServerConfig,
  variables: Environment,
  log: Logger,
): Tracing {
  sendDiagnosticsTo(log)
  shareWithLibraries(variables)
  const sdk = new NodeSDK({
    resource: defaultResource().merge(
      resourceFromAttributes({
        'service.name': 'gamemesh',
        'service.version': version(),
        'service.instance.id': `${region}/${instance}`,
        'gamemesh.region': region,
        'gamemesh.role': role,
      }),
    ),
    // The default detectors would send the command line and the names of the user and the machine.
    resourceDetectors: [envDetector],
    sampler: new AlwaysOnSampler(),
    // The default one, AsyncLocalStorage, makes every promise of the process slower before Node 24.
    contextManager: new StackContextManager(),
    metricReaders: [],
    logRecordProcessors: [],
  })
  sdk.start()
  const tracer = trace.getTracer('gamemesh', version())
  const isChosen = traceSampler(variables, log)
  return {
    tracer: {
      start: (route, parent, isTracedByMain) =>
        isChosen(isTracedByMain) ? startRequest(tracer, route, parent) : undefined,
    },
    async close() {
      const flushed = sdk.shutdown().catch(() => {})
      await Promise.race([flushed, sleep(LONGEST_FLUSH_MS, undefined, { ref: false })])
    },
  }
}

/** Undefined if the SDK is switched off by its variables. */
function startRequest(
  tracer: Tracer,
  { method, path }: { readonly method: string; readonly path: string },
  parent: TraceContext | undefined,
): Span | undefined {
  const attributes = { 'http.request.method': method, 'http.route': path }
  const context = parent ? trace.setSpanContext(ROOT_CONTEXT, spanContext(parent)) : ROOT_CONTEXT
  const span = tracer.startSpan(`${method} ${path}`, { kind: SpanKind.SERVER, attributes }, context)
  return span.isRecording() ? new TracedSpan(tracer, span, parent?.tracestate) : undefined
}

function spanContext({ traceparent }: TraceContext): SpanContext {
  const [, traceId = '', spanId = ''] = traceparent.split('-')
  return { traceId, spanId, traceFlags: TraceFlags.SAMPLED, isRemote: true }
}

class TracedSpan implements Span {
  readonly traceId: string
  readonly trace: TraceContext
  readonly #tracer: Tracer
  readonly #span: SdkSpan

  constructor(tracer: Tracer, span: SdkSpan, tracestate: string | undefined) {
    const { traceId, spanId } = span.spanContext()
    this.traceId = traceId
    this.trace = {
      traceparent: `00-${traceId}-${spanId}-01`,
      ...(tracestate !== undefined && { tracestate }),
    }
    this.#tracer = tracer
    this.#span = span
  }

  startCall(name: string, attributes: SpanAttributes = {}): Span {
    const context = trace.setSpan(ROOT_CONTEXT, this.#span)
    const span = this.#tracer.startSpan(name, { kind: SpanKind.CLIENT, attributes }, context)
    return new TracedSpan(this.#tracer, span, this.trace.tracestate)
  }

  end(attributes: SpanAttributes, hasFailed: boolean): void {
    if (hasFailed) this.#span.setStatus({ code: SpanStatusCode.ERROR })
    this.#span.setAttributes(attributes).end()
  }
}

/** Logs the first error and the first warning. Further ones come every few seconds while a collector is away. */
function sendDiagnosticsTo(log: Logger): void {
  const logFirst = () => {
    let hasLogged = false
    return (text: string) => {
      log[hasLogged ? 'debug' : 'warn']('traces are not sent as they should; requests are served as usual', {
        error: MESSAGE.exec(text)?.[1] ?? text,
        remedy: 'check the OTEL_ variables, and that the collector runs',
      })
      hasLogged = true
    }
  }
  const ignore = () => {}
  diag.setLogger(
    { error: logFirst(), warn: logFirst(), info: ignore, debug: ignore, verbose: ignore },
    { logLevel: DiagLogLevel.WARN },
  )
}
