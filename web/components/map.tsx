import { useEffect, useRef } from 'preact/hooks'
import { COLUMNS, type Dot, LAND, project, ROWS } from './land.ts'
import { type Box, placeLabel } from './map-labels.ts'
import { regionColor, tokenValue } from './regions.ts'

export interface MapRegion {
  readonly region: string
  readonly label: string
  readonly isUnavailable: boolean
  readonly latitude: number
  readonly longitude: number
}

export interface MapPlayer {
  readonly id: string
  readonly region: string
  readonly startRegion: string
}

interface MapProps {
  readonly regions: readonly MapRegion[]
  readonly players: readonly MapPlayer[]
  readonly label: string
}

const FLIGHT_MS = 400
/** The maximum number of player dots. More dots would overlap. */
const MAX_DOTS = 300
/** Placing a label is slow, so a flood of registrations would freeze the page without this limit. */
const MAX_REGIONS = 32
/** The map is cropped to these rows, which cuts off the polar regions. */
const FIRST_ROW = 5
const LAST_ROW = 47
/** If a label is more than this many pixels from its region, a line connects the two. */
const MAX_LABEL_DISTANCE = 8

/** An animation that moves a player's dot to its new position. */
interface Flight {
  readonly from: Dot
  readonly to: Dot
  readonly startedMs: number
}

/**
 * A world map of the regions. Each player is a dot, which flies to the new region when the player's session relocates.
 */
export function WorldMap({ regions: allRegions, players, label }: MapProps) {
  // Unavailable regions come first, so that they are the last to be omitted or to lose their labels.
  const regions = allRegions
    .toSorted((a, b) => Number(b.isUnavailable) - Number(a.isUnavailable))
    .slice(0, MAX_REGIONS)
  const shown = players.slice(0, MAX_DOTS)
  const land = useRef<HTMLCanvasElement>(null)
  const overlay = useRef<HTMLCanvasElement>(null)
  const flights = useRef(new Map<string, Flight>())
  // The land has thousands of dots, so it has its own canvas, which updates to the cluster never repaint.
  useEffect(() => paintOnResizeOrTheme(land.current, drawLand), [])
  // The props are new objects several times a second, even if nothing on the map has changed.
  const content = JSON.stringify([regions, shown.map(({ id, region }) => [id, region])])
  useEffect(
    () =>
      paintOnResizeOrTheme(overlay.current, (context) => {
        moveToSlots(flights.current, assignSlots(regions, shown, slotSpacing(context.canvas)))
        return drawOverlay(context, regions, shown, flights.current)
      }),
    [content],
  )
  return (
    <div class="map">
      <canvas ref={land} aria-hidden="true" style={{ aspectRatio: COLUMNS / (LAST_ROW - FIRST_ROW) }} />
      <canvas ref={overlay} role="img" aria-label={label} />
      {regions.map((region) => (
        <span
          key={region.region}
          data-region={region.region}
          class={region.isUnavailable ? 'bad' : undefined}
        >
          {region.label}
        </span>
      ))}
    </div>
  )
}

/**
 * Paints a canvas now, and again when its size or the theme changes. If `draw` returns true, it is called again in the
 * next animation frame. Returns a function that stops the painting.
 */
function paintOnResizeOrTheme(
  element: HTMLCanvasElement | null,
  draw: (context: CanvasRenderingContext2D) => boolean | void,
): (() => void) | undefined {
  const context = element?.getContext('2d')
  if (!element || !context) return undefined
  let frame = 0
  const paint = () => {
    cancelAnimationFrame(frame)
    // Setting the size also clears the canvas.
    element.width = Math.round(element.clientWidth * devicePixelRatio)
    element.height = Math.round(element.clientHeight * devicePixelRatio)
    context.scale(devicePixelRatio, devicePixelRatio)
    if (draw(context)) frame = requestAnimationFrame(paint)
  }
  const theme = matchMedia('(prefers-color-scheme: dark)')
  theme.addEventListener('change', paint)
  // The observer also reports the initial size, which triggers the first paint.
  const size = new ResizeObserver(paint)
  size.observe(element)
  return () => {
    cancelAnimationFrame(frame)
    size.disconnect()
    theme.removeEventListener('change', paint)
  }
}

/** A region outside the cropped rows is drawn at the edge of the map. */
function regionCenter({ latitude, longitude }: MapRegion): Dot {
  const [column, row] = project(latitude, longitude)
  return [column, Math.max(FIRST_ROW + 1, Math.min(LAST_ROW - 2, row))]
}

const GOLDEN_ANGLE = Math.PI * (3 - Math.sqrt(5))
/** The distance between player dots, in map columns. On a small map, a minimum distance in pixels applies instead. */
const SLOT_SPACING = 0.95
const MIN_SLOT_PIXELS = 4

function slotSpacing({ clientWidth }: HTMLCanvasElement): number {
  return Math.max(SLOT_SPACING, (MIN_SLOT_PIXELS * COLUMNS) / Math.max(1, clientWidth))
}

/** Arranges each region's players in a spiral around the region's center. Skips regions that are not on the map. */
function assignSlots(
  regions: readonly MapRegion[],
  players: readonly MapPlayer[],
  spacing: number,
): Map<string, Dot> {
  const slots = new Map<string, Dot>()
  for (const region of regions) {
    const [column, row] = regionCenter(region)
    for (const [slot, { id }] of players.filter((player) => player.region === region.region).entries()) {
      const distance = spacing * Math.sqrt(slot + 0.5)
      const angle = slot * GOLDEN_ANGLE
      slots.set(id, [column + distance * Math.cos(angle), row + distance * Math.sin(angle)])
    }
  }
  return slots
}

function moveToSlots(flights: Map<string, Flight>, slots: ReadonlyMap<string, Dot>): void {
  const nowMs = performance.now()
  const prefersReducedMotion = matchMedia('(prefers-reduced-motion: reduce)').matches
  for (const id of flights.keys()) if (!slots.has(id)) flights.delete(id)
  for (const [id, to] of slots) {
    const flight = flights.get(id)
    if (flight?.to[0] === to[0] && flight.to[1] === to[1]) continue
    const from = flight && !prefersReducedMotion ? currentPosition(flight, nowMs) : to
    flights.set(id, { from, to, startedMs: nowMs })
  }
}

function currentPosition({ from, to, startedMs }: Flight, nowMs: number): Dot {
  const progress = Math.min(1, (nowMs - startedMs) / FLIGHT_MS)
  const eased = progress * (2 - progress)
  return [from[0] + (to[0] - from[0]) * eased, from[1] + (to[1] - from[1]) * eased]
}

/** Returns the width of a map column in pixels. */
function columnWidth({ canvas }: CanvasRenderingContext2D): number {
  return canvas.clientWidth / COLUMNS
}

function toPixels([column, row]: Dot, unit: number): Dot {
  return [(column + 0.5) * unit, (row - FIRST_ROW + 0.5) * unit]
}

function circle(context: CanvasRenderingContext2D, center: Dot, radius: number): void {
  context.beginPath()
  context.arc(...center, radius, 0, 2 * Math.PI)
}

function drawLand(context: CanvasRenderingContext2D): void {
  const unit = columnWidth(context)
  context.fillStyle = tokenValue('--land')
  for (const point of LAND) {
    if (point[1] < FIRST_ROW || point[1] >= Math.min(LAST_ROW, ROWS)) continue
    circle(context, toPixels(point, unit), unit * 0.3)
    context.fill()
  }
}

/** Draws the regions and players. Returns true if a dot is still moving, in which case another frame is needed. */
function drawOverlay(
  context: CanvasRenderingContext2D,
  regions: readonly MapRegion[],
  players: readonly MapPlayer[],
  flights: ReadonlyMap<string, Flight>,
): boolean {
  const { canvas: element } = context
  const unit = columnWidth(context)
  context.lineWidth = 1.5
  const markers = regions.map((region) => {
    const dots = players.filter((player) => player.region === region.region).length
    const radius = unit * (1.6 + slotSpacing(element) * Math.sqrt(dots))
    const color = tokenValue(region.isUnavailable ? '--bad' : regionColor(region.region))
    context.strokeStyle = color
    context.setLineDash(region.isUnavailable ? [4, 4] : [])
    const [x, y] = toPixels(regionCenter(region), unit)
    circle(context, [x, y], radius)
    context.stroke()
    return { region, color, box: { x: x - radius, y: y - radius, width: 2 * radius, height: 2 * radius } }
  })
  context.setLineDash([])
  positionLabels(element, context, markers)
  const nowMs = performance.now()
  let isFlying = false
  for (const [startRegion, group] of Map.groupBy(players, (player) => player.startRegion)) {
    context.fillStyle = tokenValue(regionColor(startRegion))
    for (const flight of group.flatMap(({ id }) => flights.get(id) ?? [])) {
      isFlying ||= nowMs - flight.startedMs < FLIGHT_MS
      circle(context, toPixels(currentPosition(flight, nowMs), unit), Math.max(1.8, unit * 0.42))
      context.fill()
    }
  }
  return isFlying
}

interface Marker {
  readonly region: MapRegion
  readonly color: string
  readonly box: Box
}

/** Positions the labels in order, and hides a label if the map has no room left. */
function positionLabels(
  element: HTMLCanvasElement,
  context: CanvasRenderingContext2D,
  markers: readonly Marker[],
): void {
  const bounds = { width: element.clientWidth, height: element.clientHeight }
  const occupied = markers.map(({ box }) => box)
  context.lineWidth = 1
  for (const { region, color, box: marker } of markers) {
    const label = element.parentElement?.querySelector<HTMLElement>(`[data-region="${region.region}"]`)
    if (!label) continue
    const box = placeLabel({ width: label.offsetWidth, height: label.offsetHeight }, marker, occupied, bounds)
    label.style.visibility = box ? 'visible' : 'hidden'
    if (!box) continue
    occupied.push(box)
    label.style.translate = `${Math.round(box.x)}px ${Math.round(box.y)}px`
    label.style.borderColor = color
    const radius = marker.width / 2
    const [x, y] = [marker.x + radius, marker.y + radius]
    const dx = Math.max(box.x, Math.min(box.x + box.width, x)) - x
    const dy = Math.max(box.y, Math.min(box.y + box.height, y)) - y
    const distance = Math.hypot(dx, dy)
    if (distance - radius <= MAX_LABEL_DISTANCE) continue
    context.strokeStyle = color
    context.beginPath()
    context.moveTo(x + (dx * radius) / distance, y + (dy * radius) / distance)
    context.lineTo(x + dx, y + dy)
    context.stroke()
  }
}
