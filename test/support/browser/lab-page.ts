import type { Page } from 'playwright-core'
import type { Point } from '#web/lab/stage/geometry.ts'
import { placeNodes } from '#web/lab/stage/layout.ts'
import { nodePoint } from '#web/lab/stage/links.ts'
import { pauseClock } from './visit.ts'

export async function setField(page: Page, label: string, value: string): Promise<void> {
  const field = page.getByLabel(label, { exact: true })
  await field.fill(value)
  await field.dispatchEvent('change')
}

export async function choose(page: Page, label: string, value: string): Promise<void> {
  await page.getByLabel(label, { exact: true }).selectOption(value)
}

/** Plays the run to the end at maximum speed. */
export async function playToEnd(page: Page): Promise<void> {
  await choose(page, 'Speed', '100000')
  await page.getByRole('button', { name: 'Play' }).click()
  await page
    .getByRole('status')
    .getByText(/converged/i)
    .waitFor()
}

/** Plays for a time on the page's clock, so that the run cannot end before it is paused. */
export async function playFor(page: Page, simulatedMs: number): Promise<void> {
  const speed = 5_000
  await choose(page, 'Speed', String(speed))
  await pauseClock(page)

  await page.getByRole('button', { name: 'Play' }).press('Enter')
  await page.clock.runFor((simulatedMs / speed) * 1_000)
  await page.getByRole('button', { name: 'Pause' }).press('Enter')
  await page.clock.resume()
}

export const readStatus = (page: Page) => page.getByRole('status').innerText()
export const readCoverage = (page: Page) => page.locator('#coverage').innerText()
export const readReport = (page: Page) => page.locator('#report').textContent()

/** Returns a node's position in window pixels. In a fully connected network, the nodes form a centered circle. */
export async function nodePosition(page: Page, nodes: number, node: number): Promise<Point> {
  const stage = page.locator('#stage')
  await stage.scrollIntoViewIfNeeded()
  const box = await stage.boundingBox()
  if (!box) throw new Error('the stage is not shown')
  const side = Math.min(box.width, box.height)
  const { x, y } = nodePoint(placeNodes(nodes, 'circle'), node, side, side)
  return { x: box.x + (box.width - side) / 2 + x, y: box.y + (box.height - side) / 2 + y }
}

/** Drags the mouse across all of one node's links, passing between the node and the center of the circle. */
export async function dragAcrossLinks(page: Page, nodes: number, node: number): Promise<void> {
  const center = await nodePosition(page, nodes, node)
  const before = await nodePosition(page, nodes, (node + nodes - 1) % nodes)
  const after = await nodePosition(page, nodes, (node + 1) % nodes)
  const from = { x: (center.x + before.x) / 2, y: (center.y + before.y) / 2 }
  const to = { x: (center.x + after.x) / 2, y: (center.y + after.y) / 2 }
  const extend = (a: Point, b: Point) => ({ x: a.x + (a.x - b.x) * 0.15, y: a.y + (a.y - b.y) * 0.15 })
  const start = extend(from, to)
  const end = extend(to, from)
  await page.mouse.move(start.x, start.y)
  await page.mouse.down()
  await page.mouse.move(end.x, end.y, { steps: 7 })
  await page.mouse.up()
}

/** Reads a node's color from a point next to its number. */
export async function nodeColor(page: Page, nodes: number, node: number): Promise<string> {
  const { x, y } = await nodePosition(page, nodes, node)
  return page.evaluate(
    ([atX, atY]) => {
      const canvas = document.querySelector('canvas')
      const { left, top } = canvas?.getBoundingClientRect() ?? { left: 0, top: 0 }
      const pixel = canvas?.getContext('2d')?.getImageData(atX - left - 10, atY - top, 1, 1)
      return String(pixel?.data)
    },
    [x, y] as const,
  )
}
