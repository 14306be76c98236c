import { readFileSync } from 'node:fs'
import { errorMessage } from '../../base/errors.ts'
import type { NodeSecurity } from '../../mesh-node/node-access.ts'
import { plainLayer, type SocketLayer } from '../../mesh/transport/socket-layer.ts'
import { type MutualTls, mutualTlsLayer } from '../../mesh/transport/tls-mutual.ts'
import { pskLayer } from '../../mesh/transport/tls-psk.ts'
import type { securitySettings } from '../../mesh-node/config.ts'
import type { SettingValues } from '../../platform/config/settings.ts'
import { UsageError } from '../flags.ts'

export interface OpenedLayer {
  readonly layer: SocketLayer
  readonly kind: NodeSecurity
  /** Reloads the certificate files. Undefined if the node does not use certificates. */
  readonly reload?: MutualTls['reload']
}

/** Loads the cluster's secret or certificates. On failure, throws a `UsageError` that identifies the invalid flag. */
export async function openLayer(settings: SettingValues<typeof securitySettings>): Promise<OpenedLayer> {
  const { cluster, secretFile, tlsKey: keyFile, tlsCert: certFile, tlsCa: caFile } = settings
  const hasCertificates = [keyFile, certFile, caFile].some((file) => file !== undefined)
  if (secretFile !== undefined) {
    if (hasCertificates) throw new UsageError('-secret-file: use either a secret or certificates')
    try {
      // A trailing newline is not part of the secret.
      const secret = readFileSync(secretFile, 'utf8').replace(/\r?\n$/, '')
      return { kind: 'secret', layer: pskLayer({ cluster, secret }) }
    } catch (error) {
      throw new UsageError(`-secret-file: ${errorMessage(error)}`, { cause: error })
    }
  }
  if (!hasCertificates) return { kind: 'plain', layer: plainLayer }
  if (keyFile === undefined || certFile === undefined || caFile === undefined)
    throw new UsageError('-tls-key, -tls-cert, -tls-ca: all three flags are required for TLS')
  try {
    const layer = await mutualTlsLayer({ keyFile, certFile, caFile })
    return { kind: 'certificates', layer, reload: () => layer.reload() }
  } catch (error) {
    throw new UsageError(`-tls-key, -tls-cert, -tls-ca: ${errorMessage(error)}`, { cause: error })
  }
}
