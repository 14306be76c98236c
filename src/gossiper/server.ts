import { X509Certificate } from 'node:crypto'
import { mkdir, readFile } from 'node:fs/promises'
import { createSecureContext } from 'node:tls'
import { errorMessage } from '../base/errors.ts'
import { Lifecycle } from '../base/lifecycle.ts'
import type { Logger } from '../base/logger-port.ts'
import type { TlsIdentity } from '../platform/http/listen.ts'
import { printPageUrl } from '../platform/http/print-page-url.ts'
import { openGossiper } from './context.ts'
import { type GossiperConfig, exposureWarning } from './config.ts'
import { describeListenError } from '../platform/listen-error.ts'
import { listenForStopSignal } from '../platform/stop-request.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { createLog } from '../platform/log.ts'

/** The process exits after this timeout even if a component is still closing. */
const SHUTDOWN_TIMEOUT_MS = 6_000

/** Runs a gossiper until SIGTERM or SIGINT and resolves with the exit code. Rejects if startup fails. */
export async function runGossiper(config: GossiperConfig): Promise<number> {
  const stop = listenForStopSignal()
  const { logger: log, flush } = createLog(config.logLevel, { role: 'gossiper', id: config.id })
  const lifecycle = new Lifecycle(log)
  const fatal = Promise.withResolvers<string>()
  try {
    const tls = config.tls && (await readIdentity(config.tls))
    if (config.dataDir !== undefined) await mkdir(config.dataDir, { recursive: true })
    const runtime = systemRuntime({ log })
    const opened = openGossiper({
      config,
      ...(tls && { tls }),
      runtime,
      log,
      lifecycle,
      onFatal: fatal.resolve,
      ...(config.logLevel === 'debug' && {
        onSpan: ({ name, attributes, ...span }) => log.debug(name, { ...span, ...attributes }),
      }),
    })
    const gossiper = await Promise.race([opened, stop.signal.then(() => undefined)])
    if (gossiper) {
      lifecycle.opened(
        'SIGHUP',
        reloadTlsOnSighup(config.tls, (identity) => gossiper.renew(identity), log),
      )
      log.info('serving', { host: config.host, port: gossiper.port, peers: config.peers.join(',') })
      const exposure = exposureWarning(config)
      if (exposure !== undefined) log.warn(exposure)
      printPageUrl(
        { protocol: tls ? 'https' : 'http', host: config.host, port: gossiper.port },
        process.stderr,
      )
    }
    const stopReason = await Promise.race([stop.signal, fatal.promise.then((reason) => ({ reason }))])
    log.info('stopping', typeof stopReason === 'string' ? { signal: stopReason } : stopReason)
    scheduleForcedExit(flush)
    await lifecycle.close()
    if (typeof stopReason !== 'string') throw new Error(stopReason.reason)
    return 0
  } catch (error) {
    await lifecycle.close()
    throw toStartupError(error, config)
  } finally {
    await flush()
    stop.release()
  }
}

function toStartupError(error: unknown, { host, port, dataDir }: GossiperConfig): Error {
  const problem = describeListenError(error, { host, port }, { host: '--addr', port: '--addr' })
  if (problem !== undefined) return new Error(problem, { cause: error })
  const cause = error instanceof Error ? error : new Error(String(error))
  return !('code' in cause) || dataDir === undefined
    ? cause
    : new Error(`cannot use the data directory ${dataDir}: ${cause.message}`, { cause: cause })
}

function scheduleForcedExit(flush: () => Promise<void>): void {
  setTimeout(() => void flush().finally(() => process.exit(1)), SHUTDOWN_TIMEOUT_MS).unref()
}

// --- TLS

type TlsFiles = NonNullable<GossiperConfig['tls']>

/** Reads and validates the TLS files. Each error message identifies the invalid flag or file. */
async function readIdentity({ certFile, keyFile, caFile }: TlsFiles): Promise<TlsIdentity> {
  const cert = await readTlsFile('--tls-cert', certFile)
  const key = await readTlsFile('--tls-key', keyFile)
  const ca = caFile === undefined ? undefined : await readCaFile(caFile)
  const identity = { cert, key, ...(ca !== undefined && { ca }) }
  try {
    createSecureContext(identity)
  } catch (error) {
    throw new Error(`${certFile} and ${keyFile} cannot be used for TLS: ${errorMessage(error)}`, {
      cause: error,
    })
  }
  return identity
}

/**
 * Rejects an empty CA file, because Node.js would fall back to the system CAs and trust any certificate that they
 * signed.
 */
async function readCaFile(caFile: string): Promise<string> {
  const ca = await readTlsFile('--tls-ca', caFile)
  try {
    void new X509Certificate(ca)
    return ca
  } catch (error) {
    throw new Error(`--tls-ca ${caFile} contains no valid certificate: ${errorMessage(error)}`, {
      cause: error,
    })
  }
}

async function readTlsFile(flag: string, path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    throw new Error(`${flag} ${path} cannot be read: ${errorMessage(error)}`, { cause: error })
  }
}

/**
 * Reloads the TLS files on SIGHUP. If the files are invalid, the current certificate stays in use. Returns a function
 * that removes the signal listener.
 */
function reloadTlsOnSighup(
  files: TlsFiles | undefined,
  renew: (identity: TlsIdentity) => void,
  log: Logger,
): () => void {
  if (!files) return () => {}
  const listener = () => {
    readIdentity(files)
      .then((identity) => {
        renew(identity)
        log.info('reloaded the TLS files')
      })
      .catch((error: unknown) =>
        log.warn('could not reload the TLS files; keeping the current certificates', {
          reason: errorMessage(error),
        }),
      )
  }
  process.on('SIGHUP', listener)
  return () => void process.off('SIGHUP', listener)
}
