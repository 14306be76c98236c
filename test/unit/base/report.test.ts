import { describe, expect, it } from '@jest/globals'
import type { Part, Report } from '#src/base/report.ts'
import { linearScale, logScale } from '#src/base/scale.ts'
import { loadPageRenderer } from '#src/platform/http/web-files.ts'

const EVIL = `"></script><script>alert('x')</script>&`
const AXIS = { name: EVIL, scale: linearScale(0, 1), format: () => EVIL }

/** One part of each kind, with the same string in every text field. */
const PARTS: readonly Part[] = [
  {
    kind: 'lines',
    title: EVIL,
    x: AXIS,
    y: AXIS,
    series: [{ name: EVIL, tone: 'blue', points: [[0, 1]] }],
  },
  {
    kind: 'columns',
    title: EVIL,
    columns: [EVIL],
    xName: EVIL,
    yName: EVIL,
    format: () => EVIL,
    layers: [{ name: EVIL, tone: 'red', values: [1] }],
  },
  { kind: 'bars', title: EVIL, tone: 'blue', format: () => EVIL, bars: [{ name: EVIL, value: 1 }] },
  { kind: 'table', caption: EVIL, head: [EVIL], rows: [[EVIL, EVIL]] },
  {
    kind: 'timeline',
    summary: EVIL,
    legend: [],
    time: AXIS,
    rows: [{ name: EVIL, spans: [{ fromMs: 0, toMs: 1, tone: 'red', what: EVIL }] }],
  },
  {
    kind: 'ring',
    names: [EVIL],
    styles: { [EVIL]: { label: EVIL, tone: 'red' } },
    states: { [EVIL]: { label: EVIL } },
    initial: [EVIL],
    counted: EVIL,
    events: [[0, -1, 0, EVIL]],
  },
  {
    kind: 'lanes',
    names: [EVIL],
    messages: [{ from: EVIL, to: EVIL, sentMs: 0, endMs: 1, tone: 'red', isLost: false, what: EVIL }],
    marks: [{ atMs: 0, tone: 'red', what: EVIL }],
  },
  { kind: 'list', items: [{ name: EVIL, text: EVIL }] },
  { kind: 'details', summary: EVIL, text: EVIL },
]

function renderPage(...parts: readonly Part[]): string {
  const report: Report = {
    title: EVIL,
    intro: EVIL,
    stats: [{ name: EVIL, value: EVIL, note: EVIL }],
    sections: [{ title: EVIL, text: [EVIL], parts }],
  }
  return loadPageRenderer().report(report)
}

describe('a report page', () => {
  it.each(PARTS.map((part) => [part.kind, part] as const))(
    '[SIMR-5] escapes all text of %s',
    (_kind, part) => {
      const page = renderPage(part)
      expect(page).toContain('alert(')
      expect(page).not.toContain(`<script>alert`)
    },
  )

  it('[SIMR-5] allows only its own script', () => {
    const ring = PARTS.filter(({ kind }) => kind === 'ring')
    expect(renderPage(...ring)).toMatch(/content="default-src 'none';[^"]* script-src 'sha256-[\w+/]{43}=';/)
    expect(renderPage()).toContain(`script-src 'none'`)
    expect(renderPage()).not.toContain('<script')
  })

  it('draws a line through the data points at any chart size', () => {
    const axis = { name: '', scale: linearScale(0, 10), format: String }
    const points = [
      [0, 0],
      [5, 10],
    ] as const
    const page = renderPage({
      kind: 'lines',
      title: 't',
      x: axis,
      y: axis,
      series: [{ name: 's', tone: 'blue', points }],
    })
    expect(page).toContain('d="M0 1000L500 0"')
    expect(page).toContain('aria-label="t: s from 0 at 0 to 10 at 5"')
  })
})

describe('an axis', () => {
  it.each([
    [0, 1, [0, 0.2, 0.4, 0.6, 0.8, 1]],
    [0, 43, [0, 10, 20, 30, 40, 50]],
    [0, 0, [0, expect.any(Number)]],
  ])('starts and ends on round ticks for the range %d to %d', (low, high, ticks) => {
    expect(linearScale(low, high).ticks).toEqual(ticks)
  })

  it('places values between its endpoints', () => {
    const scale = linearScale(0, 100)
    expect([0, 50, 100].map(scale.at)).toEqual([0, 0.5, 1])
  })

  it('spaces equal ratios equally on a logarithmic scale', () => {
    const scale = logScale(10, 1000)
    expect(scale.ticks).toEqual([10, 100, 1000])
    expect([10, 100, 1000].map(scale.at)).toEqual([0, 0.5, 1])
  })
})
