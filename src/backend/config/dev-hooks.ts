import type { Runtime } from '../../base/runtime-port.ts'
import type { RulesModule } from '../matches/rules/rules-runner.ts'
import type { Queues } from '../matchmaking/queue.ts'

interface DevHooks {
  /**
   * Allows guests even when `PLAYER_KEY` is a JWKS URL. This is not a setting, so that production cannot turn it on.
   */
  allowsTestPlayers?: boolean
  loadRules?: (path: string) => RulesModule
  onQueueFile?: (path: string, queues: Queues) => void
  onListening?: (port: number, close: () => Promise<void>) => void
  timers?: Pick<Runtime, 'monotonicNowMs' | 'sleep' | 'deadline'>
}

/** `gamemesh/vite` sets these hooks before a project's `server.ts` runs, so that file needs no code for development. */
export const devHooks: DevHooks = {}
