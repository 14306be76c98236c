import { serve } from 'gamemesh'

// To add routes and hooks, see node_modules/gamemesh/docs/build/hooks.md.
await serve({
  // The environment and .env override these values.
  defaults: {
    STORAGE: 'embedded',
    AUTH: 'required',
    // To use your own login service instead, see node_modules/gamemesh/docs/build/sessions.md.
    GUESTS: 'true',
    // Anyone can become a guest, so keep players from storing scores. Remove this line to use session.setScore().
    SCORE_WRITERS: 'servers',
    MATCH_QUEUES: 'queues.json',
    GAME_DIR: 'dist',
    // A cautious limit for 1 GB of memory. With more, a server holds more players: see
    // node_modules/gamemesh/docs/operate/sizing.md.
    MAX_WEBSOCKETS: '3000',
    SESSION_TTL_SECONDS: '300',
    SESSION_RETENTION_DAYS: '30',
  },
})
