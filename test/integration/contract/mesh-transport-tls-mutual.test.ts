import { mutualTlsLayer } from '#src/mesh/transport/tls-mutual.ts'
import { describeTransport } from './mesh-transport-contract.ts'
import { certificateFiles, tcpTransport, unusedAddress } from './mesh-transport/tcp-world.ts'

const layer = await mutualTlsLayer(certificateFiles('one'))

describeTransport('mutual TLS', () => ({
  make: (limits) => tcpTransport({ layer, ...(limits && { limits }) }),
  unusedAddress,
}))
