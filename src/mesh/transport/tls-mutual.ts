import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { connect, createSecureContext, type SecureContextOptions, type Server } from 'node:tls'
import { errorMessage } from '../../base/errors.ts'
import type { SocketLayer } from './socket-layer.ts'
import { TLS_VERSION, tlsLayer } from './tls.ts'

export interface MutualTlsFiles {
  readonly keyFile: string
  readonly certFile: string
  readonly caFile: string
}

export interface MutualTls extends SocketLayer {
  /**
   * Reloads the certificate files for new connections. If the files are invalid, keeps the current certificates and
   * returns the reason.
   */
  reload(): Promise<{ readonly ok: true } | { readonly ok: false; readonly reason: string }>
}

type Credentials = Required<Pick<SecureContextOptions, 'key' | 'cert' | 'ca'>>

/**
 * Secures connections with mutual TLS. Both endpoints must present a certificate signed by the cluster's CA. Hostnames
 * are not verified, because node addresses change. The CA must therefore sign no certificates other than those of
 * nodes.
 */
export async function mutualTlsLayer(files: MutualTlsFiles): Promise<MutualTls> {
  let credentials = await readCredentials(files)
  const servers = new Set<Server>()
  const layer = tlsLayer({
    serverOptions: () => ({ ...credentials, requestCert: true, rejectUnauthorized: true }),
    connect: (options) =>
      connect({ ...credentials, rejectUnauthorized: true, checkServerIdentity: () => undefined, ...options }),
    check: (socket) => (socket.authorized ? undefined : 'foreign_certificate'),
    onServer: (server) => servers.add(server),
  })
  return {
    ...layer,
    async reload() {
      try {
        credentials = await readCredentials(files)
        for (const server of servers) server.setSecureContext({ ...credentials, ...TLS_VERSION })
        return { ok: true }
      } catch (error) {
        return { ok: false, reason: errorMessage(error) }
      }
    },
  }
}

async function readCredentials({ keyFile, certFile, caFile }: MutualTlsFiles): Promise<Credentials> {
  const [key, cert, ca] = await Promise.all([
    readValid(keyFile, 'private key', (bytes) => createPrivateKey(bytes)),
    readValid(certFile, 'certificate', (bytes) => new X509Certificate(bytes)),
    readValid(caFile, 'CA certificate', (bytes) => new X509Certificate(bytes)),
  ])
  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) {
    throw new Error(`the private key ${keyFile} does not match the certificate ${certFile}`)
  }
  createSecureContext({ key, cert, ca })
  return { key, cert, ca }
}

async function readValid(file: string, label: string, parse: (bytes: Buffer) => unknown): Promise<Buffer> {
  try {
    const bytes = await readFile(file)
    parse(bytes)
    return bytes
  } catch (error) {
    throw new Error(`${file} cannot be used as the ${label} (${errorMessage(error)})`, { cause: error })
  }
}
