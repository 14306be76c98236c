// Draws line charts in a grid, as an SVG document.
import { median } from './statistics.ts'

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

/** Shows results against a setting. Each run is a dot, and a line connects the medians. */
export interface ScatterPanel {
  readonly title: string
  readonly series: readonly { readonly points: readonly Point[]; readonly color: string }[]
}

interface Point {
  readonly setting: number
  /** One for each run. */
  readonly values: readonly number[]
}

/** Colors a part of a heading or a title, which then serves as the legend. */
export function colored(text: string, color: string): string {
  return `<tspan fill="${color}" font-weight="bold">${text}</tspan>`
}

export function drawPanels(heading: string, panels: readonly (Panel | ScatterPanel)[]): string {
  const width = COLUMNS * PANEL.width
  const height = HEADING_HEIGHT + Math.ceil(panels.length / COLUMNS) * PANEL.height
  const groups = panels.map((panel, index) => {
    const x = (index % COLUMNS) * PANEL.width
    const y = HEADING_HEIGHT + Math.floor(index / COLUMNS) * PANEL.height
    const content = 'series' in panel ? drawScatterPanel(panel) : drawPanel(panel)
    return `<g transform="translate(${x + PLOT.left} ${y + PLOT.top})">\n${content}\n</g>`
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

  const marks = [
    `<rect x="${x(start)}" width="${x(end) - x(start)}" height="${PLOT.height}" fill="${COLORS.red}" opacity="0.1"/>`,
    `<path d="M${x(start)} 0V${PLOT.height}" stroke="${COLORS.red}"/>`,
  ]
  const ticks = Array.from({ length: Math.floor((length - start) / tickInterval) + 1 }, (_, index) => {
    const offset = index * tickInterval
    return drawTick(x(start + offset), offset / valuesPerUnit)
  })
  const polylines = lines.map(({ values, color }) =>
    drawLine(
      values.map((value, index) => `${x(index + 0.5)},${toY(value, max)}`),
      color,
    ),
  )
  return [drawTitle(title), ...(highlight ? marks : []), ...drawGridLines(max), ...ticks, ...polylines].join(
    '\n',
  )
}

function drawScatterPanel({ title, series }: ScatterPanel): string {
  const allPoints = series.flatMap(({ points }) => points)
  const settings = [...new Set(allPoints.map(({ setting }) => setting))]
  const max = roundUp(Math.max(1, ...allPoints.flatMap(({ values }) => values)))
  // The same margin on both sides keeps the dots off the labels.
  const x = (setting: number) =>
    Math.round((setting * PLOT.width) / (Math.min(...settings) + Math.max(...settings)))

  const shapes = series.flatMap(({ points, color }) => [
    drawLine(
      points
        .toSorted((a, b) => a.setting - b.setting)
        .map(({ setting, values }) => `${x(setting)},${toY(median(values), max)}`),
      color,
    ),
    ...points.flatMap(({ setting, values }) =>
      values.map((value) => `<circle cx="${x(setting)}" cy="${toY(value, max)}" r="3" fill="${color}"/>`),
    ),
  ])
  const ticks = settings.map((setting) => drawTick(x(setting), setting))
  return [drawTitle(title), ...drawGridLines(max), ...ticks, ...shapes].join('\n')
}

function drawTitle(title: string): string {
  return `<text y="-12" font-weight="bold">${title}</text>`
}

function drawGridLines(max: number): string[] {
  return [0, max / 2, max].map((value) => {
    const y = toY(value, max)
    return `<path d="M0 ${y}H${PLOT.width}" stroke="#d8dee4"/><text x="-6" y="${y + 4}" text-anchor="end">${value}</text>`
  })
}

function drawTick(x: number, label: number): string {
  return `<text x="${x}" y="${PLOT.height + 16}" text-anchor="middle">${label}</text>`
}

function drawLine(coordinates: readonly string[], color: string): string {
  return `<polyline points="${coordinates.join(' ')}" fill="none" stroke="${color}" stroke-width="1.5"/>`
}

function toY(value: number, max: number): number {
  return Math.round(PLOT.height * (1 - value / max))
}

/** Rounds up to one significant digit. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value))
  return Math.ceil(value / unit) * unit
}
