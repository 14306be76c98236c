// Runs the same game on boardgame.io's own server, for comparison.
import { join } from 'node:path'
import { Origins, Server } from 'boardgame.io/server'
import serveFiles from 'koa-static'
import { game } from '../game.ts'

const port = Number(process.env.PORT ?? 8000)
const server = Server({ games: [game], origins: [Origins.LOCALHOST] })
server.app.use(serveFiles(join(import.meta.dirname, 'dist')))

await server.run(port)
console.log(`Open http://localhost:${port}/?player=0 and http://localhost:${port}/?player=1`)
