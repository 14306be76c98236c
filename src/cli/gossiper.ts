import { errorMessage } from '../base/errors.ts'
import { gossiperConfig, gossiperSettings } from '../gossiper/config.ts'
import { type Command, parseInput, runCommand } from './flags.ts'
import { EXIT_FAILED, printable, printNotice } from './terminal.ts'

export const GOSSIPER = {
  name: 'gossiper',
  description: 'A distributed game state server. Its nodes share the scores of players by gossip, over HTTP.',
  flags: gossiperSettings,
  notes: `  curl "http://localhost:8081/update?playerId=alice&score=100"
  curl "http://localhost:8081/state"`,
} satisfies Command

/** `gamemesh gossiper`: runs a node of the classic HTTP interface until it is stopped. */
export function gossiper(argv: readonly string[]): Promise<number> {
  return runCommand(GOSSIPER, argv, async ({ flags }) => {
    const config = parseInput(gossiperConfig, flags)
    try {
      const { runGossiper } = await import('../gossiper/server.ts')
      return await runGossiper(config)
    } catch (error) {
      // A peer may have put anything into its reason.
      printNotice(printable(errorMessage(error)))
      return EXIT_FAILED
    }
  })
}
