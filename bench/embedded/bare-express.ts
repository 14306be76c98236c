// The baseline: an Express handler that parses JSON and returns a body of the same size as a start's.
import express from 'express'

// Gamemesh sends no ETags either.
const app = express().disable('etag')

app.post('/game/start', express.json(), (req, res) => {
  res.status(201).json({
    session_id: '550e8400-e29b-41d4-a716-446655440000',
    user_id: req.body.user_id,
    region: 'eu',
    started_at: '2024-01-15T10:30:00.000Z',
    status: 'active',
  })
})
app.get('/ready', (_req, res) => void res.end())

app.listen(Number(process.env['PORT']), '127.0.0.1')
process.on('disconnect', () => process.exit())
