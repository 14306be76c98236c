// Loaded into each server with `--import`, so that the benchmark can read its resource use on any operating system.
import { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { getHeapSpaceStatistics } from 'node:v8'

let tlsBytes = 0

TLSSocket.prototype.push = function (chunk: Buffer | null, encoding) {
  tlsBytes += chunk?.length ?? 0
  return Socket.prototype.push.call(this, chunk, encoding)
}

/** Omits machine code and bytecode, which V8 keeps adding for many minutes. */
function heapBytes(): number {
  return getHeapSpaceStatistics()
    .filter((space) => !/code|trusted/.test(space.space_name))
    .reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().arrayBuffers)
}

process.on('message', (message) => {
  if (message === 'collect') globalThis.gc?.()
  process.send?.({ ...process.resourceUsage(), heapBytes: heapBytes(), tlsBytes })
})
