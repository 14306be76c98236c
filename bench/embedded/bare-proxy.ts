// The baseline for a forwarded start: an Express handler that passes JSON to another server, and returns its response.
import express from 'express'
import { Pool } from 'undici'

const upstream = new Pool(String(process.env['UPSTREAM_URL']))
// Gamemesh sends no ETags either.
const app = express().disable('etag')

app.post('/game/start', express.json(), (req, res, next) => {
  forward(req.body).then(({ status, body }) => res.status(status).json(body), next)
})
app.get('/ready', (_req, res) => void res.end())

async function forward(start: unknown) {
  const { statusCode, body } = await upstream.request({
    method: 'POST',
    path: '/game/start',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(start),
  })
  return { status: statusCode, body: await body.json() }
}

app.listen(Number(process.env['PORT']), '127.0.0.1')
process.on('disconnect', () => process.exit())
