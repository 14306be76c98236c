import { setTimeout as delay } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { openBrowser } from '../../test/browser/browser.ts'
import type { Part } from '../part.ts'
import { short } from '../report/markdown.ts'
import { startMain, storageIn } from '../servers/gamemesh-servers.ts'
import { cpuMicrosOf } from '../servers/process-usage.ts'
import type { ServerProcess } from '../servers/server-process.ts'
import { median } from '../statistics.ts'

const REGIONS = 50
const SESSIONS = 10_000
/** Regions whose number of sessions changes in each update of the page. */
const CHANGES = 5
const CHANGE_MS = 250
const MOST_PAINT_MS = 1_000
const MOST_CPU_SHARE = 0.01
const LEAST_FRAMES_SHARE = 0.95
const MICROS_PER_SECOND = 1_000_000

interface Round {
  readonly withoutPage: number
  readonly withPage: number
  readonly paintMs: number
  readonly frames: number
  readonly framesOfEmptyPage: number
}

/** The console of a main server with many regions, whose numbers change all the time: what it costs, and how it moves. */
export const consolePage: Part = async ({ folder, script, rounds, seconds, say }) => {
  const main = await startMain({ name: 'main', folder, script }, storageIn(folder, 'console'))
  const browser = await openBrowser()
  const regions = keepChanging(main)
  const measured: Round[] = []
  try {
    const context = await browser.newContext({ locale: 'en-US', viewport: { width: 1280, height: 900 } })
    await regions.ready
    for (let round = 1; round <= rounds; round++) {
      say(`round ${round} of ${rounds}`)
      const withoutPage = await cpuShare(main, seconds)
      const page = await context.newPage()
      const framesOfEmptyPage = await framesIn(page, seconds)
      await page.goto(main.url)
      await page
        .getByText(`eu${REGIONS - 1}`)
        .or(page.locator('canvas'))
        .first()
        .waitFor()
      const paintMs = await page.evaluate<number>(
        "performance.getEntriesByName('first-contentful-paint')[0].startTime",
      )
      const [withPage, frames] = await Promise.all([cpuShare(main, seconds), framesIn(page, seconds)])
      await page.close()
      measured.push({ withoutPage, withPage, paintMs, frames, framesOfEmptyPage })
    }
  } finally {
    await regions.stop()
    await browser.close()
    await main.stop()
  }
  const of = (name: keyof Round) => median(measured.map((round) => round[name]))
  return {
    title: 'The console',
    notes: [
      `A main server with ${REGIONS} regions and ${SESSIONS} sessions, of which ${CHANGES} regions change every ${CHANGE_MS} ms; the first page in a real browser on the same machine.`,
    ],
    table: {
      columns: [
        'server without a page',
        'with one',
        'first paint ms',
        'frames/s',
        'frames/s of an empty page',
      ],
      rows: [
        [
          `${short(100 * of('withoutPage'))} %`,
          `${short(100 * of('withPage'))} %`,
          short(of('paintMs')),
          short(of('frames')),
          short(of('framesOfEmptyPage')),
        ],
      ],
    },
    figures: [
      { what: 'first paint, ms', measured: of('paintMs'), asked: { most: MOST_PAINT_MS } },
      {
        what: 'share of a core that an open console costs its server',
        // Of all rounds together: the difference in one is near the resolution of the clock.
        measured: measured.reduce((sum, one) => sum + one.withPage - one.withoutPage, 0) / rounds,
        asked: { most: MOST_CPU_SHARE },
      },
      {
        what: 'frames, of those of an empty page',
        measured: median(measured.map(({ frames, framesOfEmptyPage }) => frames / framesOfEmptyPage)),
        asked: { least: LEAST_FRAMES_SHARE },
      },
    ],
    raw: { measured },
  }
}

async function cpuShare({ pid }: ServerProcess, seconds: number): Promise<number> {
  const before = cpuMicrosOf(pid)
  await delay(seconds * 1000)
  return (cpuMicrosOf(pid) - before) / (seconds * MICROS_PER_SECOND)
}

/** Frames in a second. */
function framesIn(page: Page, seconds: number): Promise<number> {
  return page.evaluate<number, number>(
    (lastsMs) =>
      new Promise((resolve) => {
        const beganMs = performance.now()
        let frames = 0
        const next = () => {
          frames += 1
          const passedMs = performance.now() - beganMs
          if (passedMs < lastsMs) requestAnimationFrame(next)
          else resolve((frames * 1000) / passedMs)
        }
        requestAnimationFrame(next)
      }),
    seconds * 1000,
  )
}

/** Registers the regions, then some of them again and again with other numbers. */
function keepChanging(main: ServerProcess) {
  const stop = new AbortController()
  const register = async (index: number, sessions: number) => {
    const response = await fetch(`${main.url}/api/regions/register`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        region: `eu${index}`,
        base_url: `http://127.0.0.1:9/${index}`,
        interval_seconds: 3600,
        active_sessions: sessions,
        location: { latitude: -50 + 2 * index, longitude: -170 + 7 * index },
      }),
    })
    if (!response.ok) throw new Error(`a region was refused: ${await response.text()}`)
  }
  const each = SESSIONS / REGIONS
  const ready = Promise.all(Array.from({ length: REGIONS }, (_, index) => register(index, each)))
  const changing = (async () => {
    await ready
    for (let turn = 0; !stop.signal.aborted; turn++) {
      const changed = Array.from({ length: CHANGES }, (_, index) => (turn * CHANGES + index) % REGIONS)
      await Promise.all(changed.map((index) => register(index, each + (turn % 7))))
      await delay(CHANGE_MS)
    }
  })()
  return {
    ready,
    stop: async () => {
      stop.abort()
      await changing
    },
  }
}
