import { hkdfSync } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { secretCommand } from '../../base/secret-command.ts'
import { isCluster } from '../wire/strings.ts'
import type { Rejection, SocketLayer } from './socket-layer.ts'
import { tlsLayer } from './tls.ts'

const MIN_SECRET_BYTES = 16
const KEY_BYTES = 32

/**
 * Node.js uses OpenSSL's legacy PSK interface, which supports only the SHA-256 cipher suites of TLS 1.3. The handshake
 * fails with AES-256-GCM-SHA384. The key exchange is ephemeral, so each connection has its own keys.
 */
const CIPHERS = 'TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256'

/** A secret that can be rotated without a restart. The transport reads the secret again for each connection. */
export interface RenewableSecret {
  /** The secret used for outgoing connections. */
  readonly current: Uint8Array
  /** The secrets accepted on incoming connections. Shortly after a rotation, this includes the previous secret. */
  readonly accepted: readonly Uint8Array[]
}

interface PskOptions {
  readonly cluster: string
  /** Shared by all nodes of the cluster. */
  readonly secret: string | RenewableSecret
}

/**
 * Secures connections with a shared secret (TLS-PSK). The PSK identity is the cluster name. With a renewable secret,
 * the identity also includes the fingerprint of the secret in use.
 */
export function pskLayer({ cluster, secret }: PskOptions): SocketLayer {
  if (!isCluster(cluster)) {
    throw new Error('the cluster name must be 1 to 64 printable ASCII characters without spaces')
  }
  const keys = typeof secret === 'string' ? fixedKey(cluster, secret) : renewableKeys(cluster, secret)
  const otherClusters = new WeakSet<TLSSocket>()
  // With an empty CA list, a peer is rejected if it presents a certificate instead of using the secret.
  const common = { ciphers: CIPHERS, ca: [] }
  return tlsLayer({
    serverOptions: () => ({ ...common, pskIdentityHint: cluster }),
    findKey(socket, identity) {
      const psk = keys.accepted(identity)
      if (!psk && identity.split(' ', 1)[0] !== cluster) otherClusters.add(socket)
      return psk
    },
    clientOptions() {
      // Read the key before the handshake starts, because an exception inside `pskCallback` cannot be caught.
      const key = keys.current()
      return { ...common, pskCallback: () => key, checkServerIdentity: () => undefined }
    },
    check: checkUsedSecret,
    recordedRejection: (socket) => (otherClusters.has(socket) ? 'wrong_cluster' : undefined),
  })
}

/** A PSK handshake has no certificate, so a peer that presented a certificate did not use the secret. */
function checkUsedSecret(socket: TLSSocket): Rejection | undefined {
  return Object.keys(socket.getPeerCertificate()).length === 0 ? undefined : 'wrong_secret'
}

interface PskKeys {
  current(): { readonly psk: Buffer; readonly identity: string }
  accepted(identity: string): Buffer | undefined
}

function fixedKey(cluster: string, secret: string): PskKeys {
  const psk = deriveKey(cluster, Buffer.from(secret, 'utf8'))
  return {
    current: () => ({ psk, identity: cluster }),
    accepted: (identity) => (identity === cluster ? psk : undefined),
  }
}

const FINGERPRINT_BYTES = 6

export function renewableKeys(cluster: string, secret: RenewableSecret): PskKeys {
  const connectionKey = (bytes: Uint8Array) => {
    const fingerprint = Buffer.from(
      hkdfSync('sha256', bytes, 'gamemesh-psk-mark', cluster, FINGERPRINT_BYTES),
    )
    return { psk: deriveKey(cluster, bytes), identity: `${cluster} ${fingerprint.toString('hex')}` }
  }
  return {
    current: () => connectionKey(secret.current),
    accepted: (identity) => secret.accepted.map(connectionKey).find((key) => key.identity === identity)?.psk,
  }
}

/** Derives a separate key per cluster, so that two clusters with the same secret cannot merge by accident. */
function deriveKey(cluster: string, bytes: Uint8Array): Buffer {
  if (bytes.length < MIN_SECRET_BYTES) {
    throw new Error(
      `the cluster secret is ${bytes.length} bytes, but must be at least ${MIN_SECRET_BYTES}; generate one with: ${secretCommand('hex', process.platform)}`,
    )
  }
  return Buffer.from(hkdfSync('sha256', bytes, 'gamemesh-psk-v1', cluster, KEY_BYTES))
}
