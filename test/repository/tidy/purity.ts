import { findImports } from './import-graph.ts'
import type { Sources } from '../../support/project-files.ts'
import { readSource } from './source-text.ts'

/**
 * The code that runs in a simulation. These files must get time, randomness, IDs and the network from `Runtime` and
 * other ports, so that a seed always produces the same trace.
 */
const PURE: readonly RegExp[] = [
  /^src\/(base|mesh)\//,
  /^src\/backend\/(api|auth|console|forwarding|live|matches|matchmaking|players|regions|schemas|sessions|wiring)\//,
  /^src\/gossiper\/(full-exchange|http-frames|player-board|player-form|router)\.ts$/,
  /^src\/platform\/http\//,
  /^src\/lab\/simulator\//,
  /^src\/lab\/maelstrom\/(protocol|workloads)\//,
]

/** The files in the pure folders that are allowed to do real I/O. */
const EDGES: readonly RegExp[] = [
  /^src\/mesh\/(transport|sdk)\//,
  /^src\/backend\/forwarding\/(undici-region-client|forbidden-addresses)\.ts$/,
  /^src\/backend\/live\/web-sockets\.ts$/,
  /^src\/platform\/http\/(listen|reject-connection|static-files|web-files)\.ts$/,
  /^src\/backend\/api\/routes\/docs\.ts$/,
  /^src\/lab\/simulator\/serve\//,
]

const DRIVER = 'cassandra-driver'

/** Cassandra store files that do not import the driver must be pure, because the simulator runs them too. */
export function mustBePure(path: string, text: string): boolean {
  if (path.startsWith('src/backend/storage/cassandra/'))
    return findImports(path, text).every(({ to }) => to !== DRIVER)
  return PURE.some((area) => area.test(path)) && !EDGES.some((edge) => edge.test(path))
}

/**
 * Matches a global, either by itself or as a property of the global object. It does not match a method of another
 * object.
 */
function globalName(name: string, end = String.raw`\b`): RegExp {
  return new RegExp(String.raw`(?<![.\w$])(?:(?:globalThis|global|self)\s*\??\.\s*)?${name}${end}`)
}

const FORBIDDEN_CODE: ReadonlyArray<readonly [description: string, pattern: RegExp]> = [
  ['Date.now', globalName(String.raw`Date\s*\??\.\s*now`)],
  ['new Date() without argument', /\bnew\s+Date\s*(?:\(\s*\)|(?=[^\s(\w])|$)/],
  ['Date() as a function', /(?<![.\w$]|\bnew\s+)Date\s*\(/],
  ['Temporal.Now', globalName(String.raw`Temporal\s*\.\s*Now`)],
  ['performance', globalName('performance')],
  ['Math.random', globalName(String.raw`Math\s*\.\s*random`)],
  ['crypto', globalName('crypto')],
  ['a random UUID', /(?<![.\w$])v[1467]\s*\(\s*\)/],
  ['setTimeout', globalName('setTimeout')],
  ['setInterval', globalName('setInterval')],
  ['setImmediate', globalName('setImmediate')],
  ['AbortSignal.timeout', globalName(String.raw`AbortSignal\s*\.\s*timeout`)],
  ['queueMicrotask', globalName('queueMicrotask')],
  ['process', globalName(String.raw`process\s*\??\.`, '')],
  ['fetch', globalName(String.raw`fetch\s*\(`, '')],
  ['WebSocket', globalName('WebSocket')],
]

/** Hashing is deterministic. Everything else in `node:crypto` may use randomness. */
const DETERMINISTIC_CRYPTO =
  /^\s*(?:type\s*)?\{\s*(?:\s*(?:createHash|createHmac|createPublicKey|hash|timingSafeEqual)\s*,?)*\s*\}\s*$/

/** The simulator uses `process.nextTick` to let promises settle. */
const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  'src/lab/simulator/world/scheduler.ts': ['process'],
}

/** Middleware needs the types of `node:http`. */
const TYPE_ONLY = /^\s*type\s/

const FORBIDDEN_MODULES =
  /^(?:undici|cassandra-driver|lmdb|node:(?:timers|perf_hooks|process|http|https|http2|net|tls|dgram|dns|fs|child_process|worker_threads|cluster|os)(?:\/.*)?)$/

export function purityViolations(sources: Sources): string[] {
  return [...sources].flatMap(([path, text]) => (mustBePure(path, text) ? findViolations(path, text) : []))
}

function findViolations(path: string, text: string): string[] {
  const { code } = readSource(text)
  const names = FORBIDDEN_CODE.filter(([, pattern]) => pattern.test(code)).map(([description]) => description)
  const modules = findImports(path, text)
    .filter(({ to, clause }) => !(to === 'node:http' && TYPE_ONLY.test(clause)))
    .filter(({ to, clause }) =>
      to === 'node:crypto' ? !DETERMINISTIC_CRYPTO.test(clause) : FORBIDDEN_MODULES.test(to),
    )
    .map(({ to }) => to)
  const exempt = EXCEPTIONS[path] ?? []
  return [...names, ...modules]
    .filter((description) => !exempt.includes(description))
    .map((description) => `${path} uses ${description}`)
}

/** Only one file may read the environment. All other code receives typed configuration. */
export function environmentViolations(sources: Sources, allowed: string): string[] {
  return [...sources]
    .filter(([path, text]) => path !== allowed && readsEnvironment(path, text))
    .map(([path]) => `${path} reads process.env; only ${allowed} may`)
}

function readsEnvironment(path: string, text: string): boolean {
  if (/\bprocess\s*\??\.\s*env\b/.test(readSource(text).code)) return true
  return findImports(path, text).some(({ to }) => to === 'node:process' || to === 'process')
}
