import { freePorts } from '../../ports.ts'

export interface ClusterAddresses {
  readonly hosts: readonly string[]
  /** The addresses at which the nodes reach each other, if a proxy runs between them. */
  readonly broadcastHosts?: readonly string[]
  readonly nativePort: number
  readonly storagePort: number
  /** The port at which `nodetool` reaches the first node. The other nodes use the ports after it. */
  readonly jmxPort: number
}

/**
 * Gives each node a separate loopback address with the same ports, because the driver expects one native port per
 * cluster.
 */
export async function freeAddresses(nodes: number): Promise<ClusterAddresses> {
  const hosts = Array.from({ length: nodes }, (_, index) => `127.0.0.${index + 1}`)
  const nativePort = await freePorts(2 + nodes, hosts)
  return { hosts, nativePort, storagePort: nativePort + 1, jmxPort: nativePort + 2 }
}
