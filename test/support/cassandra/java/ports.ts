import { freePorts } from '../../ports.ts'

export interface ClusterAddresses {
  readonly hosts: readonly string[]
  /** The addresses at which the nodes reach each other, if a proxy runs between them. */
  readonly broadcastHosts?: readonly string[]
  readonly nativePort: number
  readonly storagePort: number
  /** For `nodetool`. */
  readonly jmxPort: number
}

/** One loopback address per node and the same ports on all of them: the driver expects one native port per cluster. */
export async function freeAddresses(nodes: number): Promise<ClusterAddresses> {
  const hosts = Array.from({ length: nodes }, (_, index) => `127.0.0.${index + 1}`)
  const nativePort = await freePorts(3, hosts)
  return { hosts, nativePort, storagePort: nativePort + 1, jmxPort: nativePort + 2 }
}
