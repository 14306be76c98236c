import { errorMessage } from '../../base/errors.ts'
import { describeListenError } from '../../platform/listen-error.ts'
import { serveSimulator } from '../../lab/simulator/serve/serve-simulator.ts'
import { onStopSignals } from '../signals.ts'
import { CommandError, EXIT_FAILED, EXIT_OK, printNotice } from '../terminal.ts'

type ServeOptions = Omit<Parameters<typeof serveSimulator>[0], 'onError'>

export async function simServe(options: ServeOptions): Promise<number> {
  const server = await serveSimulator({ ...options, onError: printNotice }).catch((error: unknown) => {
    const problem = describeListenError(error, options, { host: '--host', port: '--port' })
    throw new CommandError(problem ?? errorMessage(error))
  })
  process.stdout.write(`The simulator is at ${server.url} (press Ctrl-C to stop)\n`)
  await new Promise<void>((resolve) => {
    // On a second signal, exit without waiting for in-flight requests.
    onStopSignals(resolve, () => process.exit(EXIT_FAILED))
  })
  await server.close()
  return EXIT_OK
}
