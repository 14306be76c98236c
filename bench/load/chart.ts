import type { Timeline } from './scenario.ts'

const COLUMNS = 2
const PANEL = { width: 440, height: 220 }
const PLOT = { left: 48, top: 36, width: 372, height: 146 }
const LEGEND_HEIGHT = 32
const TICK_SECONDS = 15
const COLORS = { sent: '#8c959f', saved: '#0969da', fault: '#cf222e' }

/** Draws one panel per fault, as an SVG document. */
export function drawChart(timelines: readonly Timeline[]): string {
  const width = COLUMNS * PANEL.width
  const height = LEGEND_HEIGHT + Math.ceil(timelines.length / COLUMNS) * PANEL.height
  const panels = timelines.map((timeline, index) => {
    const x = (index % COLUMNS) * PANEL.width
    const y = LEGEND_HEIGHT + Math.floor(index / COLUMNS) * PANEL.height
    return `<g transform="translate(${x + PLOT.left} ${y + PLOT.top})">\n${drawPanel(timeline)}\n</g>`
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12" fill="#1f2328">`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    `<text x="${PLOT.left}" y="24" font-size="14">Scores per second that players <tspan fill="${COLORS.sent}" font-weight="bold">sent</tspan> and that were ` +
      `<tspan fill="${COLORS.saved}" font-weight="bold">saved</tspan>, by seconds since the <tspan fill="${COLORS.fault}" font-weight="bold">fault</tspan></text>`,
    ...panels,
    '</svg>\n',
  ].join('\n')
}

function drawPanel({ title, sent, saved, fault: [faultStart, faultEnd] }: Timeline): string {
  const max = Math.ceil(Math.max(...sent, ...saved) / 50) * 50
  const x = (second: number) => Math.round((second * PLOT.width) / sent.length)
  const y = (count: number) => Math.round(PLOT.height * (1 - count / max))
  const line = (counts: readonly number[], color: string) =>
    `<polyline points="${counts.map((count, second) => `${x(second + 0.5)},${y(count)}`).join(' ')}" fill="none" stroke="${color}" stroke-width="1.5"/>`
  const ticks = Array.from({ length: Math.ceil((sent.length - faultStart) / TICK_SECONDS) }, (_, index) => {
    const second = index * TICK_SECONDS
    return `<text x="${x(faultStart + second)}" y="${PLOT.height + 16}" text-anchor="middle">${second}</text>`
  })
  const gridLines = [0, max / 2, max].map(
    (count) =>
      `<path d="M0 ${y(count)}H${PLOT.width}" stroke="#d8dee4"/><text x="-6" y="${y(count) + 4}" text-anchor="end">${count}</text>`,
  )
  return [
    `<text y="-12" font-weight="bold">${title}</text>`,
    `<rect x="${x(faultStart)}" width="${x(faultEnd) - x(faultStart)}" height="${PLOT.height}" fill="${COLORS.fault}" opacity="0.1"/>`,
    `<path d="M${x(faultStart)} 0V${PLOT.height}" stroke="${COLORS.fault}"/>`,
    ...gridLines,
    ...ticks,
    line(sent, COLORS.sent),
    line(saved, COLORS.saved),
  ].join('\n')
}
