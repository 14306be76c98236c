import { fileURLToPath } from 'node:url'
import { seededStream } from '#src/base/rng.ts'
import { type TcpOptions, TcpTransport } from '#src/mesh/transport/tcp.ts'
import type { MutualTlsFiles } from '#src/mesh/transport/tls-mutual.ts'
import { freePorts } from '#support/ports.ts'

export const CLUSTER = 'test'

/** On a busy machine, many concurrent connections can exceed the default timeouts. */
const LONG_TIMEOUTS = { connectTimeoutMs: 60_000, helloTimeoutMs: 60_000 }

export function tcpTransport({ limits, ...options }: Partial<TcpOptions> = {}): TcpTransport {
  return new TcpTransport({
    cluster: CLUSTER,
    listen: '127.0.0.1:0',
    random: seededStream(1, 'test'),
    limits: { ...LONG_TIMEOUTS, ...limits },
    ...options,
  })
}

/** Returns an address that nothing is listening on. */
export async function unusedAddress(): Promise<string> {
  return `127.0.0.1:${await freePorts(1)}`
}

const certificate = (name: string) =>
  fileURLToPath(new URL(`../../../support/certificates/${name}.pem`, import.meta.url))

export function certificateFiles(node: string, authority = 'authority'): MutualTlsFiles {
  return {
    keyFile: certificate(`${node}-key`),
    certFile: certificate(node),
    caFile: certificate(authority),
  }
}
