import { pskLayer } from '#src/mesh/transport/tls-psk.ts'
import { describeTransport } from './mesh-transport-contract.ts'
import { CLUSTER, tcpTransport, unusedAddress } from './mesh-transport/tcp-world.ts'

const layer = pskLayer({ cluster: CLUSTER, secret: 'known to every node of the cluster' })

describeTransport('TLS-PSK', () => ({
  make: (limits) => tcpTransport({ layer, ...(limits && { limits }) }),
  unusedAddress,
}))
