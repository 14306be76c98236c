// Measures the server's CPU time and memory for each shape of input.
import { prepareFlood } from './flood.ts'
import { startServer } from './server.ts'
import { type Shape, type ShapeName, SHAPES } from './shapes.ts'

const CONNECTIONS = 400
const MEGABYTE = 1024 * 1024
/** The limit on a shape's CPU time per request or WebSocket, as a multiple of the plain body's. */
const MAX_RATIO = 3

/** Prints a table, and returns true if every shape meets the target. */
export async function printCosts(checkout: string, names: readonly ShapeName[]): Promise<boolean> {
  console.log(
    '| Input | KiB per connection | CPU ms per MB | MB of memory per MB | CPU ms per connection | Ratio | Status |',
  )
  console.log('|---|---|---|---|---|---|---|')

  const baseline = await measure(checkout, SHAPES.body)
  let meetsTarget = true
  for (const name of names) {
    const shape: Shape = SHAPES[name]
    const { cpuMs, growthMb } = name === 'body' ? baseline : await measure(checkout, shape)
    const sentMb = (CONNECTIONS * shape.bytes.length) / MEGABYTE
    const ratio = cpuMs / (shape.requests ?? 1) / baseline.cpuMs
    meetsTarget &&= ratio <= MAX_RATIO

    const cells = [
      shape.title,
      (shape.bytes.length / 1024).toFixed(0),
      (cpuMs / sentMb).toFixed(0),
      (growthMb / sentMb).toFixed(1),
      (cpuMs / CONNECTIONS).toFixed(2),
      ratio.toFixed(1),
      ratio <= MAX_RATIO ? 'Met' : 'Missed',
    ]
    console.log(`| ${cells.join(' | ')} |`)
  }
  return meetsTarget
}

async function measure(checkout: string, shape: Shape) {
  await using server = await startServer(checkout)
  using flood = await prepareFlood(server, shape, CONNECTIONS)
  const readMeter = await server.startMeter()
  flood.send()
  return await readMeter()
}
