import { serve } from 'gamemesh'
import { onTask } from './computer/on-task.ts'
import { notifyPlayers } from './notifications.ts'
import type * as rules from './rules.ts'

// To add routes and hooks, see node_modules/gamemesh/docs/build/hooks.md.
await serve<typeof rules>({
  onTask,
  onMatchEvent: notifyPlayers,
  // The environment and .env override these values.
  defaults: {
    STORAGE: 'embedded',
    AUTH: 'required',
    GUESTS: 'true',
    // Anyone can become a guest, so keep players from storing scores. Remove this line to use session.setScore().
    SCORE_WRITERS: 'servers',
    MATCH_QUEUES: 'queues.json',
    GAME_DIR: 'dist',
    // An estimate for a machine with 1 GB of memory.
    MAX_WEBSOCKETS: '3000',
    SESSION_TTL_SECONDS: '300',
    SESSION_RETENTION_DAYS: '30',
  },
})
