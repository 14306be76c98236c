import { describeTransport } from './mesh-transport-contract.ts'
import { tcpTransport, unusedAddress } from './mesh-transport/tcp-world.ts'

describeTransport('TCP', () => ({
  make: (limits) => tcpTransport({ ...(limits && { limits }) }),
  unusedAddress,
}))
