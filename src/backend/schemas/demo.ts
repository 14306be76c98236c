import { z } from 'zod'
import { regionName } from './session.ts'

const MAX_DEMO_PLAYERS = 200

/** The commands that the console's demo buttons send. */
export const demoRequest = z.discriminatedUnion('do', [
  z.object({ do: z.literal('play'), players: z.int().min(0).max(MAX_DEMO_PLAYERS) }),
  z.object({ do: z.enum(['kill', 'start']), region: regionName }),
])
