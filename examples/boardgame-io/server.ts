import { serve } from 'gamemesh'

await serve({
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
