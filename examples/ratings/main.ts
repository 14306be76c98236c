// A ranked backend: a Gamemesh server that matches players by their ratings, and updates the ratings after each match.
import { join } from 'node:path'
import { serve } from 'gamemesh'
import { Ratings } from './ratings.ts'

const ratings = new Ratings(process.env['RATINGS_FILE'] ?? 'ratings.db')

await serve({
  defaults: { STORAGE: 'embedded', MATCH_QUEUES: join(import.meta.dirname, 'queues.json') },

  beforeTicket({ userId, queue, pool }) {
    if (queue !== 'ranked') return

    // Two friends could meet in a pool of their own and trade wins.
    if (pool !== '')
      throw Object.assign(new Error('Ranked play has no pools.'), { status: 403, expose: true })

    // This replaces the skill that the player sent.
    return { skill: ratings.get(userId).rating }
  },

  // If this hook throws or the server crashes, Gamemesh delivers the event again.
  onMatchEvent({ type, data }) {
    // Friends could trade wins in a private match.
    if (type === 'match.ended' && data.queue === 'ranked' && !data.private) ratings.record(data)
  },

  routes(app, { allow }) {
    app.get('/game/ratings/:userId', allow('player', 'operator'), (req, res) => {
      res.json(ratings.get(req.params.userId))
    })
  },
})
