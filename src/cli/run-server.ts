import type { ServerConfig } from '../backend/config/server-config.ts'
import { createServer, type ServerOptions } from '../backend/server.ts'
import { printPageUrl } from '../platform/http/print-page-url.ts'
import { listenForStopSignal } from '../platform/stop-request.ts'
import { EXIT_FAILED } from './terminal.ts'

/** The time allowed for closing the remaining resources after SHUTDOWN_TIMEOUT_SECONDS has passed. */
const CLOSE_GRACE_MS = 5_000
/** How long to wait for the last log lines to be written. */
const LAST_LINES_MS = 100

export type OnListening = (config: ServerConfig, port: number) => void

/** Runs one server until SIGTERM or SIGINT. Rejects if the server cannot start. */
export async function runServer(
  config: ServerConfig,
  options: ServerOptions,
  onListening?: OnListening,
): Promise<void> {
  const stop = listenForStopSignal()
  try {
    const startup = new AbortController()
    const creating = createServer(config, options, startup.signal)
    const server = await Promise.race([creating, stop.signal.then(() => undefined)])
    if (!server) {
      startup.abort()
      // Do not delay shutdown for a store that is still connecting. Close it in the background if it connects later.
      creating.then((late) => late.close()).catch(() => {})
      return
    }
    const { port } = await server.listen()
    if (config.gameDir) printPageUrl({ protocol: 'http', host: config.host, port }, process.stderr)
    onListening?.(config, port)
    server.log.info('stopping', { signal: await stop.signal })
    const timeoutMs = config.shutdownTimeoutMs + CLOSE_GRACE_MS
    setTimeout(() => {
      server.log.error('shutdown timed out; exiting now', { ms: timeoutMs })
      setTimeout(() => process.exit(EXIT_FAILED), LAST_LINES_MS)
    }, timeoutMs).unref()
    await server.close()
  } finally {
    // Remove the signal handlers last. One Ctrl-C can arrive twice, from the terminal and from npm, and the second
    // signal must not kill the process.
    stop.release()
    // Force the exit, because an unresponsive trace collector would keep the process alive.
    if (config.getSecrets().tracing) setTimeout(() => process.exit(), LAST_LINES_MS).unref()
  }
}
