import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { errorMessage } from '../../base/errors.ts'
import { makeFolder } from '../../backend/storage/embedded/make-folder.ts'
import { REGISTER_ARGS } from './child-process.ts'
import { SupervisedDemo } from './demo.ts'
import type { LocalServers } from './local-servers.ts'
import { onStopSignals } from '../signals.ts'
import { ENTRY, EXIT_FAILED, EXIT_OK, printServerLine, printNotice } from '../terminal.ts'
import { LogFile, readableLine } from './server-output.ts'
import { SupervisedServer, launchServer } from './server-process.ts'

/**
 * The supervisor waits this much longer than the server's shutdown timeout, so that the server can close its store and
 * connections.
 */
const STOP_MARGIN_MS = 8000

/** Opens one log file per server. File names include the port, because two `up` commands can share a data folder. */
export function openLogs({ servers, logFolder }: LocalServers): LogFile[] {
  makeFolder(logFolder)
  return servers.map(({ name, port }) => new LogFile(join(logFolder, `${name}-${port}.log`)))
}

/**
 * Runs the servers until a stop signal arrives, and then stops them in reverse order. Crashed servers are restarted.
 * The other servers start only after the first server is ready, so that they can register with it on their first
 * attempt.
 */
export async function superviseServers(
  local: LocalServers,
  shutdownTimeoutMs: number,
  whenReady: () => void,
): Promise<number> {
  const { servers, dataDir, program } = local
  const args = program === undefined ? [ENTRY, 'serve'] : [...REGISTER_ARGS, program]
  const logs = openLogs(local)
  // A region that was killed in an earlier run would otherwise be killed again, right after the cluster is ready.
  for (const { name } of servers) rmSync(downFile(dataDir, name), { force: true })
  /** The most recent server message that was printed to the terminal. */
  let last = { name: '', text: '' }
  const supervised = servers.map(({ name, url, environment }, index) => {
    const onLine = (line: string) => {
      logs[index]?.write(`${line}\n`)
      const readable = readableLine(line)
      if (!readable) return
      const { level, text } = readable
      // Skip the message if another server has just logged the same text.
      const isKnown = text === last.text && name !== last.name
      if (!isKnown) printServerLine(name, level, text)
      last = { name, text }
    }
    return new SupervisedServer({
      name,
      url,
      stopTimeoutMs: shutdownTimeoutMs + STOP_MARGIN_MS,
      launch() {
        const launched = launchServer(args, environment, onLine, (command) => demo?.execute(command))
        // A restarted main server needs the demo's state, including which regions were killed.
        if (demo && index === 0) launched.send({ demo: demo.state })
        return launched
      },
      printNotice,
    })
  })
  const [main] = supervised
  const demo =
    main &&
    new SupervisedDemo({
      script: ENTRY,
      mainUrl: servers[0]?.url ?? '',
      environment: servers[0]?.environment ?? {},
      setStopped(region, isStopped) {
        if (!supervised.some(({ name }) => name === region && name !== main.name)) return
        try {
          if (isStopped) writeFileSync(downFile(dataDir, region), '')
          else rmSync(downFile(dataDir, region), { force: true })
        } catch (error) {
          printNotice(`cannot ${isStopped ? 'kill' : 'start'} ${region}: ${errorMessage(error)}`)
        }
      },
      send: (message) => main.send(message),
      printNotice,
    })
  const stopped = Promise.withResolvers<void>()
  const stop = new AbortController()
  const stopListening = onStopSignals(
    () => {
      printNotice('stopping; press Ctrl-C again to stop immediately')
      stop.abort()
      stopped.resolve()
    },
    () => {
      demo?.kill()
      supervised.forEach((server) => server.kill())
    },
  )
  const failure = await Promise.race([startInOrder(supervised), stopped.promise])
  if (failure === undefined && !stop.signal.aborted) {
    whenReady()
    const timer = setInterval(() => followDownFiles(supervised, dataDir, demo), DOWN_FILES_INTERVAL_MS)
    await stopped.promise
    clearInterval(timer)
  }
  if (failure !== undefined) printNotice(failure)
  await demo?.stop()
  for (const server of supervised.toReversed()) await server.stop()
  printNotice('stopped')
  stopListening()
  for (const log of logs) log.close()
  return failure === undefined ? EXIT_OK : EXIT_FAILED
}

const DOWN_FILES_INTERVAL_MS = 200

/**
 * A server stays stopped while its marker file, such as `eu.down`, exists. Users and scripts can create the file too.
 */
export function downFile(dataDir: string, name: string): string {
  return join(dataDir, `${name}.down`)
}

function followDownFiles(
  servers: readonly SupervisedServer[],
  dataDir: string,
  demo: SupervisedDemo | undefined,
): void {
  for (const server of servers) {
    const file = downFile(dataDir, server.name)
    if (!existsSync(file)) {
      if (server.release()) demo?.recordStopped(server.name, false)
    } else if (server.suspend()) {
      demo?.recordStopped(server.name, true)
      printNotice(`${server.name} was killed; to restart it, remove ${file}`)
    }
  }
}

/** Returns an error message if a server fails to start. */
async function startInOrder([first, ...others]: readonly SupervisedServer[]): Promise<string | undefined> {
  try {
    await first?.start()
    await Promise.all(others.map((server) => server.start()))
    return undefined
  } catch (error) {
    return errorMessage(error)
  }
}
