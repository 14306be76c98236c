import type { Import } from './import-graph.ts'

/**
 * Where each package may be imported, including type-only imports. Confining a package to one place makes it easy to
 * replace. Packages that are not listed cannot be imported at all.
 */
const ALLOWED_IMPORTERS: Readonly<Record<string, RegExp>> = {
  express:
    /^src\/(platform\/http\/|backend\/(api\/|app\.ts|server\.ts)|gossiper\/|mesh-node\/|lab\/simulator\/serve\/)/,
  cors: /^src\/backend\/api\//,
  'express-static-gzip': /^src\/platform\/http\//,
  envalid: /^src\/backend\/config\//,
  'cassandra-driver': /^src\/backend\/storage\/cassandra\//,
  lmdb: /^src\/backend\/storage\/embedded\//,
  'fast-jwt': /^src\/backend\/auth\//,
  '@opentelemetry/api': /^src\/backend\/telemetry\/tracing\.ts$/,
  '@opentelemetry/exporter-trace-otlp-grpc': /^src\/backend\/telemetry\/otel-sdk\.ts$/,
  '@opentelemetry/exporter-trace-otlp-http': /^src\/backend\/telemetry\/otel-sdk\.ts$/,
  '@opentelemetry/exporter-trace-otlp-proto': /^src\/backend\/telemetry\/otel-sdk\.ts$/,
  '@opentelemetry/resources': /^src\/backend\/telemetry\/otel-sdk\.ts$/,
  '@opentelemetry/sdk-trace': /^src\/backend\/telemetry\/otel-sdk\.ts$/,
  undici:
    /^src\/(backend\/(forwarding\/undici-region-client|webhook-client\/http-webhook-client)|cli\/api\/http)\.ts$/,
  standardwebhooks: /^src\/backend\/webhook-client\/http-webhook-client\.ts$/,
  rolldown: /^src\/backend\/rules-vm\/bundler-process\.ts$/,
  vite: /^src\/vite\//,
  pino: /^src\/platform\/log\.ts$/,
  'prom-client': /\/metrics(-registry)?\.ts$/,
  ws: /^src\/backend\/live\/web-sockets\.ts$/,
  uuid: /^src\/(backend\/(sessions|players|matches\/lobbies|storage\/embedded)|platform)\//,
  zod: /^src\/(platform\/(http\/|tolerant-reader\.ts$)|backend\/(api|auth|console|live|matches|matchmaking|schemas)\/|mesh-node\/|cli\/api\/|lab\/simulator\/placement\/scenario\.ts$)/,
  'zod-openapi': /^src\/(platform\/http|backend\/api)\//,
}

/** Domain logic gets everything through ports, and the client and the mesh engine also run in browsers. */
const WITHOUT_NODE = /^src\/(base|client|backend\/(sessions|players|regions)|mesh(?!\/(transport|sdk)))\//

/** The UUID versions that use randomness or the clock. */
const RANDOM_UUID = /\b(v1|v4|v6|v7)\b|\*/
const MAY_GENERATE_UUIDS = /^src\/platform\//

export function packageViolations(imports: readonly Import[]): string[] {
  return imports.flatMap((entry) => {
    const violation = entry.internal ? undefined : checkImport(entry)
    return violation === undefined ? [] : [`${entry.from} imports ${entry.to}: ${violation}`]
  })
}

function checkImport({ from, to, clause }: Import): string | undefined {
  if (to.startsWith('node:')) return WITHOUT_NODE.test(from) ? 'no Node modules here' : undefined
  const allowed = ALLOWED_IMPORTERS[to]
  if (!allowed) return 'no place is listed for this package in test/repository/tidy/packages.ts'
  if (!allowed.test(from)) return `it may be imported only in ${allowed.source}`
  if (to === 'vite' && !/^\s*type\b/.test(clause)) return 'it is not a dependency, so import only its types'
  if (to === 'uuid' && RANDOM_UUID.test(clause) && !MAY_GENERATE_UUIDS.test(from)) {
    return 'ids are drawn through the Runtime port'
  }
  return undefined
}
