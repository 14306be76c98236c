import { hkdfSync } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import { secretCommand } from '../../base/secret-command.ts'
import { isCluster } from '../wire/strings.ts'
import type { SecretStatus, SocketLayer } from './socket-layer.ts'
import { tlsLayer } from './tls.ts'

const MIN_SECRET_BYTES = 16
const KEY_BYTES = 32

/**
 * Node.js uses OpenSSL's legacy PSK interface, which supports only the SHA-256 cipher suites of TLS 1.3. The handshake
 * fails with AES-256-GCM-SHA384. The key exchange is ephemeral, so each connection has its own keys.
 */
const CIPHERS = 'TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256'

/**
 * A secret that can be rotated without a restart. The transport reads it for each connection, and once a second. When
 * `current` changes, the node replaces the connections that it has opened, and loses no messages.
 */
export interface RenewableSecret {
  /** The secret used for outgoing connections. */
  readonly current: Uint8Array
  /**
   * The secrets accepted on incoming connections. Shortly after a rotation, this includes the previous secret. Removing
   * a secret closes every connection that uses it.
   */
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
  const usedKeys = new WeakMap<Socket, PskKey>()
  // With an empty CA list, a peer is rejected if it presents a certificate instead of using the secret.
  const common = { ciphers: CIPHERS, ca: [] }
  const layer = tlsLayer({
    serverOptions: () => ({ ...common, pskIdentityHint: cluster }),
    findKey(socket, identity) {
      const key = keys.accepted(identity)
      if (key) usedKeys.set(socket, key)
      else if (identity.split(' ', 1)[0] !== cluster) otherClusters.add(socket)
      return key?.psk
    },
    connect(options) {
      // Read the key before the handshake starts, because an exception inside `pskCallback` cannot be caught.
      const key = keys.current()
      const socket = connect({
        ...common,
        pskCallback: () => key,
        checkServerIdentity: () => undefined,
        ...options,
      })
      usedKeys.set(socket, key)
      return socket
    },
    // Reject a peer that presents a certificate or resumes an earlier TLS session. Neither shows that it has a secret
    // that is still valid.
    check: (socket) => (usedKeys.has(socket) && !hasCertificate(socket) ? undefined : 'wrong_secret'),
    recordedRejection: (socket) => (otherClusters.has(socket) ? 'wrong_cluster' : undefined),
  })
  if (typeof secret === 'string') return layer
  return { ...layer, secretStatus: (socket) => statusOf(usedKeys.get(socket), secret) }
}

function hasCertificate(socket: TLSSocket): boolean {
  return Object.keys(socket.getPeerCertificate()).length > 0
}

function statusOf(key: PskKey | undefined, { current, accepted }: RenewableSecret): SecretStatus {
  if (key?.secret.equals(current)) return 'current'
  return accepted.some((secret) => key?.secret.equals(secret)) ? 'accepted' : 'expired'
}

interface PskKey {
  readonly psk: Buffer
  readonly identity: string
  /** The secret from which the key was derived. */
  readonly secret: Buffer
}

interface PskKeys {
  current(): PskKey
  accepted(identity: string): PskKey | undefined
}

function fixedKey(cluster: string, text: string): PskKeys {
  const secret = Buffer.from(text, 'utf8')
  const key = { psk: deriveKey(cluster, secret), identity: cluster, secret }
  return {
    current: () => key,
    accepted: (identity) => (identity === cluster ? key : undefined),
  }
}

const FINGERPRINT_BYTES = 6

export function renewableKeys(cluster: string, secret: RenewableSecret): PskKeys {
  const connectionKey = (bytes: Uint8Array) => {
    const fingerprint = Buffer.from(
      hkdfSync('sha256', bytes, 'gamemesh-psk-mark', cluster, FINGERPRINT_BYTES),
    )
    const identity = `${cluster} ${fingerprint.toString('hex')}`
    return { psk: deriveKey(cluster, bytes), identity, secret: Buffer.from(bytes) }
  }
  return {
    current: () => connectionKey(secret.current),
    accepted: (identity) => secret.accepted.map(connectionKey).find((key) => key.identity === identity),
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
