import { runCli } from './run-cli.ts'
import { stopWithParent } from './signals.ts'
import { handleOutputErrors } from './terminal.ts'

/** Forces an exit if a leaked handle keeps the process alive after the command has finished. */
const FORCE_EXIT_MS = 3000

stopWithParent()
handleOutputErrors()
const status = await runCli(process.argv.slice(2))
process.exitCode ||= status
setTimeout(() => process.exit(), FORCE_EXIT_MS).unref()
