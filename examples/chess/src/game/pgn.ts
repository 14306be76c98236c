import { Chess } from 'chess.js'
import type { Game } from '../../shared/game.ts'

const RESULTS = { w: '1-0', b: '0-1', draw: '1/2-1/2' }

export function downloadPgn(game: Game) {
  const link = document.createElement('a')
  link.href = `data:application/x-chess-pgn;charset=utf-8,${encodeURIComponent(toPgn(game))}`
  link.download = 'game.pgn'
  link.click()
}

function toPgn({ names, startedAtMs, timeControl, history, outcome }: Game): string {
  const { isDaily, initialMs, incrementMs } = timeControl
  const headers = {
    Event: `${timeControl.label} game`,
    Site: location.origin,
    Date: new Date(startedAtMs).toISOString().slice(0, 10).replaceAll('-', '.'),
    White: names.w,
    Black: names.b,
    Result: outcome && outcome.reason !== 'canceled' ? RESULTS[outcome.winner ?? 'draw'] : '*',
    TimeControl: isDaily ? `1/${initialMs / 1000}` : `${initialMs / 1000}+${incrementMs / 1000}`,
  }

  const chess = new Chess()
  // chess.js does not escape headers, so a quote in a name would end the value.
  for (const [key, value] of Object.entries(headers)) chess.setHeader(key, value.replace(/["\\]/g, "'"))
  for (const san of history) chess.move(san)

  return `${chess.pgn({ maxWidth: 80 })}\n`
}
