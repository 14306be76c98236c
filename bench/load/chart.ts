import { colored, COLORS, drawPanels } from '../chart.ts'
import type { Timeline } from './scenario.ts'

const { gray, blue, red } = COLORS
const HEADING = `Scores per second that players ${colored('sent', gray)} and that were ${colored('saved', blue)}, by seconds since the ${colored('fault', red)}`

/** Draws one panel per fault, as an SVG document. */
export function drawChart(timelines: readonly Timeline[]): string {
  const panels = timelines.map(({ title, sent, saved, fault }) => ({
    title,
    lines: [
      { values: sent, color: gray },
      { values: saved, color: blue },
    ],
    tickInterval: 15,
    highlight: fault,
  }))
  return drawPanels(HEADING, panels)
}
