import { setTimeout as sleep } from 'node:timers/promises'
import {
  diag,
  DiagLogLevel,
  ROOT_CONTEXT,
  type Span as SdkSpan,
  type SpanContext,
  SpanKind,
  type SpanOptions,
  SpanStatusCode,
  trace,
  TraceFlags,
  type Tracer,
} from '@opentelemetry/api'
import type { Logger } from '../../base/logger-port.ts'
import type { BackgroundTracer, Span, TraceContext } from '../../base/tracer-port.ts'
import type { RequestTracer } from '../../platform/http/middleware/request-context.ts'
import { type Environment, copyToProcessEnv } from '../../platform/config/env.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { version } from '../../platform/version.ts'
import {
  AlwaysOnSampler,
  BatchSpanProcessor,
  defaultResource,
  detectResources,
  envDetector,
  GrpcExporter,
  JsonExporter,
  ProtobufExporter,
  resourceFromAttributes,
  TracerProvider,
} from './otel-sdk.ts'
import { traceSampler } from './trace-sampler.ts'

/** How long shutdown waits for the collector to accept the remaining spans. */
const FLUSH_TIMEOUT_MS = 1_000
/** Extracts the message from an SDK error. The SDK logs each error as JSON that includes a stack trace. */
const SDK_ERROR_MESSAGE = /"message":"([^"]+)"/
const EXPORTERS = new Map<string, typeof ProtobufExporter | typeof JsonExporter | typeof GrpcExporter>([
  ['http/protobuf', ProtobufExporter],
  ['http/json', JsonExporter],
  ['grpc', GrpcExporter],
])

export interface Tracing {
  readonly tracer: RequestTracer & BackgroundTracer
  /** Flushes the remaining spans. Never rejects. */
  readonly close: () => Promise<void>
}

/**
 * Exports traces with the OpenTelemetry SDK. Sampling happens before the SDK is called, because a discarded span costs
 * almost as much as an exported span.
 */
export function openTracing(
  { region, instance, role }: ServerConfig,
  variables: Environment,
  log: Logger,
): Tracing {
  sendDiagnosticsTo(log)
  copyToProcessEnv(variables)
  const identity = resourceFromAttributes({
    'service.name': 'gamemesh',
    'service.version': version(),
    'service.instance.id': `${region}/${instance}`,
    'gamemesh.region': region,
    'gamemesh.role': role,
  })
  const provider = new TracerProvider({
    // The other detectors would export the command line, username and hostname.
    resource: defaultResource()
      .merge(identity)
      .merge(detectResources({ detectors: [envDetector] })),
    sampler: new AlwaysOnSampler(),
    spanProcessors: [createSpanProcessor(variables)],
  })
  if (!isDisabled(variables)) trace.setGlobalTracerProvider(provider)
  const tracer = trace.getTracer('gamemesh', version())
  const shouldSample = traceSampler(variables, log)
  return {
    tracer: {
      start({ method, path }, parent, isTracedByMain) {
        if (!shouldSample(isTracedByMain)) return undefined
        const attributes = { 'http.request.method': method, 'http.route': path }
        return startSpan(tracer, `${method} ${path}`, { kind: SpanKind.SERVER, attributes }, parent)
      },
      resume: (name, parent, attributes) =>
        shouldSample(true)
          ? startSpan(tracer, name, { kind: SpanKind.CLIENT, attributes }, parent)
          : undefined,
    },
    async close() {
      const flushPromise = provider.shutdown().catch(() => {})
      await Promise.race([flushPromise, sleep(FLUSH_TIMEOUT_MS, undefined, { ref: false })])
    },
  }
}

function isDisabled(variables: Environment): boolean {
  return (
    variables['OTEL_SDK_DISABLED']?.toLowerCase() === 'true' || variables['OTEL_TRACES_EXPORTER'] === 'none'
  )
}

/** Each exporter reads its own variables, such as the endpoint and the headers. */
function createSpanProcessor(variables: Environment): BatchSpanProcessor {
  const protocol =
    variables['OTEL_EXPORTER_OTLP_TRACES_PROTOCOL'] ??
    variables['OTEL_EXPORTER_OTLP_PROTOCOL'] ??
    'http/protobuf'
  if (!EXPORTERS.has(protocol)) diag.warn(`the OTLP protocol "${protocol}" is unknown; using http/protobuf`)
  const Exporter = EXPORTERS.get(protocol) ?? ProtobufExporter

  const option = (key: keyof ConstructorParameters<typeof BatchSpanProcessor>[0], name: string) =>
    Number(variables[name]) >= 0 && { [key]: Number(variables[name]) }
  return new BatchSpanProcessor({
    exporter: new Exporter(),
    ...option('maxQueueSize', 'OTEL_BSP_MAX_QUEUE_SIZE'),
    ...option('maxExportBatchSize', 'OTEL_BSP_MAX_EXPORT_BATCH_SIZE'),
    ...option('scheduledDelayMillis', 'OTEL_BSP_SCHEDULE_DELAY'),
    ...option('exportTimeoutMillis', 'OTEL_BSP_EXPORT_TIMEOUT'),
  })
}

/** Starts a span. Returns undefined if an environment variable has disabled the SDK. */
function startSpan(
  tracer: Tracer,
  name: string,
  options: SpanOptions,
  parent: TraceContext | undefined,
): Span | undefined {
  const context = parent ? trace.setSpanContext(ROOT_CONTEXT, spanContext(parent)) : ROOT_CONTEXT
  const span = tracer.startSpan(name, options, context)
  return span.isRecording() ? wrapSpan(tracer, span, parent?.tracestate) : undefined
}

function spanContext({ traceparent }: TraceContext): SpanContext {
  const [, traceId = '', spanId = ''] = traceparent.split('-')
  return { traceId, spanId, traceFlags: TraceFlags.SAMPLED, isRemote: true }
}

function wrapSpan(tracer: Tracer, span: SdkSpan, tracestate: string | undefined): Span {
  const { traceId, spanId } = span.spanContext()
  return {
    traceId,
    trace: {
      traceparent: `00-${traceId}-${spanId}-01`,
      ...(tracestate !== undefined && { tracestate }),
    },
    startCall(name, attributes = {}) {
      const context = trace.setSpan(ROOT_CONTEXT, span)
      const call = tracer.startSpan(name, { kind: SpanKind.CLIENT, attributes }, context)
      return wrapSpan(tracer, call, tracestate)
    },
    end(attributes, hasFailed) {
      if (hasFailed) span.setStatus({ code: SpanStatusCode.ERROR })
      span.setAttributes(attributes).end()
    },
  }
}

/**
 * Logs the SDK's first error and first warning at `warn` level. Later messages are logged at `debug` level,
 * because they repeat every few seconds while the collector is down.
 */
function sendDiagnosticsTo(log: Logger): void {
  const logFirst = () => {
    let hasLogged = false
    return (message: string) => {
      log[hasLogged ? 'debug' : 'warn']('failed to export traces; requests are not affected', {
        error: SDK_ERROR_MESSAGE.exec(message)?.[1] ?? message,
        remedy: 'check the OTEL_ variables and make sure that the collector is running',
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
