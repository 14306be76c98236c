import { randomInt } from 'node:crypto'
import { eventually } from '../../test/support/eventually.ts'
import { inParallel } from '../../test/support/load/server-cluster.ts'
import { Device } from './device.ts'
import type { Players } from './players.ts'

/** The real client probes a stopped server, and pings a running one, at about these intervals. */
const RETRY_MS = [600, 1_200] as const
const PING_MS = 1_500

/** Connects players who only keep a socket to the bare server open. */
export async function joinBareServer(url: string, count: number): Promise<Players> {
  const devices = Array.from({ length: count }, (_, number) => new Device(number))
  await inParallel(devices, async (device) => {
    device.run(() => stayConnected(url.replace('http', 'ws')))
    await eventually('a player is connected', () => device.inMatchSinceMs < Infinity)
  })
  return {
    devices,
    prepareDeserters: async () => () => {},
    hasResumed: () => true,
    finish: async () => undefined,
  }
}

function stayConnected(url: string): void {
  const socket = new WebSocket(url)
  let pings: NodeJS.Timeout | undefined
  socket.addEventListener('open', () => {
    // The echo of this message stands in for the match.
    socket.send('{"type":"ticket"}')
    pings = setInterval(() => socket.send('{"type":"ping"}'), PING_MS)
  })
  socket.addEventListener('close', () => {
    clearInterval(pings)
    setTimeout(() => stayConnected(url), randomInt(...RETRY_MS))
  })
}
