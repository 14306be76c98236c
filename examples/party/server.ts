import { serve } from 'gamemesh'
import createError from 'http-errors'

await serve({
  // Without this check, strangers could call play('room') and be put in a room together.
  beforeTicket({ lobby }) {
    if (lobby === undefined || lobby === 'rematch') throw createError(403, 'Join a room with its code.')
  },
  // The environment and .env override these values.
  defaults: {
    STORAGE: 'embedded',
    AUTH: 'required',
    GUESTS: 'true',
    SCORE_WRITERS: 'servers',
    MATCH_QUEUES: 'queues.json',
    GAME_DIR: 'dist',
    MAX_WEBSOCKETS: '3000',
    SESSION_TTL_SECONDS: '300',
    SESSION_RETENTION_DAYS: '30',
  },
})
