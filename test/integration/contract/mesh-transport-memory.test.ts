import { MemoryHub } from '#src/mesh/transport/memory.ts'
import { describeTransport } from './mesh-transport-contract.ts'

describeTransport('memory', () => {
  const hub = new MemoryHub()
  let next = 1
  return {
    make: (bounds) => hub.transport(`node-${next++}:7000`, bounds),
    unusedAddress: async () => 'nobody:7000',
  }
})
