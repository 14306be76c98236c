import { errorMessage } from '../base/errors.ts'
import { gossiperConfig, gossiperSettings } from '../gossiper/config.ts'
import { type Command, parseInput, runCommand } from './flags.ts'
import { EXIT_FAILED, printable, printNotice } from './terminal.ts'

/** In Windows PowerShell, `curl` is an alias of another command. */
const CURL = process.platform === 'win32' ? 'curl.exe' : 'curl'

export const GOSSIPER = {
  name: 'gossiper',
  description: 'Runs a game state server that shares player scores with its peers by gossip over HTTP.',
  flags: gossiperSettings,
  notes: `Examples:
  ${CURL} "http://localhost:8081/update?playerId=alice&score=100"
  ${CURL} "http://localhost:8081/state"`,
} satisfies Command

/** `gamemesh gossiper` runs one gossiper node until it receives a stop signal. */
export function gossiper(argv: readonly string[]): Promise<number> {
  return runCommand(GOSSIPER, argv, async ({ flags }) => {
    const config = parseInput(gossiperConfig, flags)
    try {
      const { runGossiper } = await import('../gossiper/server.ts')
      return await runGossiper(config)
    } catch (error) {
      // The error can include untrusted text from a peer.
      printNotice(printable(errorMessage(error)))
      return EXIT_FAILED
    }
  })
}
