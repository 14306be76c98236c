// Draws line charts in a grid, as an SVG document.

const COLUMNS = 2
const PANEL = { width: 440, height: 220 }
const PLOT = { left: 48, top: 36, width: 372, height: 146 }
const HEADING_HEIGHT = 32
export const COLORS = { gray: '#8c959f', blue: '#0969da', red: '#cf222e' }

export interface Panel {
  readonly title: string
  /** All lines have the same number of values. */
  readonly lines: readonly { readonly values: readonly number[]; readonly color: string }[]
  /** The number of values between two labels on the horizontal axis. */
  readonly tickInterval: number
  /** The number of values per unit of the horizontal axis. The default is 1. */
  readonly valuesPerUnit?: number
  /** A range of values to mark in red. The horizontal axis counts from its start. */
  readonly highlight?: readonly [number, number]
}

/** Colors a part of a heading or a title, which then serves as the legend. */
export function colored(text: string, color: string): string {
  return `<tspan fill="${color}" font-weight="bold">${text}</tspan>`
}

export function drawPanels(heading: string, panels: readonly Panel[]): string {
  const width = COLUMNS * PANEL.width
  const height = HEADING_HEIGHT + Math.ceil(panels.length / COLUMNS) * PANEL.height
  const groups = panels.map((panel, index) => {
    const x = (index % COLUMNS) * PANEL.width
    const y = HEADING_HEIGHT + Math.floor(index / COLUMNS) * PANEL.height
    return `<g transform="translate(${x + PLOT.left} ${y + PLOT.top})">\n${drawPanel(panel)}\n</g>`
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12" fill="#1f2328">`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    `<text x="${PLOT.left}" y="24" font-size="14">${heading}</text>`,
    ...groups,
    '</svg>\n',
  ].join('\n')
}

function drawPanel({ title, lines, tickInterval, valuesPerUnit = 1, highlight }: Panel): string {
  const length = lines[0]?.values.length ?? 0
  const [start, end] = highlight ?? [0, 0]
  const max = roundUp(Math.max(1, ...lines.flatMap(({ values }) => values)))
  const x = (index: number) => Math.round((index * PLOT.width) / length)
  const y = (value: number) => Math.round(PLOT.height * (1 - value / max))

  const marks = [
    `<rect x="${x(start)}" width="${x(end) - x(start)}" height="${PLOT.height}" fill="${COLORS.red}" opacity="0.1"/>`,
    `<path d="M${x(start)} 0V${PLOT.height}" stroke="${COLORS.red}"/>`,
  ]
  const gridLines = [0, max / 2, max].map(
    (value) =>
      `<path d="M0 ${y(value)}H${PLOT.width}" stroke="#d8dee4"/><text x="-6" y="${y(value) + 4}" text-anchor="end">${value}</text>`,
  )
  const ticks = Array.from({ length: Math.floor((length - start) / tickInterval) + 1 }, (_, index) => {
    const offset = index * tickInterval
    return `<text x="${x(start + offset)}" y="${PLOT.height + 16}" text-anchor="middle">${offset / valuesPerUnit}</text>`
  })
  const polylines = lines.map(
    ({ values, color }) =>
      `<polyline points="${values.map((value, index) => `${x(index + 0.5)},${y(value)}`).join(' ')}" fill="none" stroke="${color}" stroke-width="1.5"/>`,
  )
  return [
    `<text y="-12" font-weight="bold">${title}</text>`,
    ...(highlight ? marks : []),
    ...gridLines,
    ...ticks,
    ...polylines,
  ].join('\n')
}

/** Rounds up to one significant digit. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value))
  return Math.ceil(value / unit) * unit
}
