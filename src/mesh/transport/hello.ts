import { crc32 } from 'node:zlib'
import { isInteger, isObject, tryParseJson } from '../../base/exact-json.ts'
import { MAX_ID_LENGTH } from '../wire/limits.ts'
import { commonVersion, isVersionRange, type VersionRange } from '../wire/messages.ts'
import { isCluster, isVisible } from '../wire/strings.ts'
import { isAddress, needsResolving, networkMismatch, type NetworkType, parseAddress } from './addresses.ts'

/**
 * The handshake message, which each side sends first on every connection. Its encoding is the same in every protocol
 * version, so incompatible nodes can still report why they cannot connect.
 *
 * Layout: magic (4 bytes), body length (u16), CRC-32 of the body (u32), JSON body. Unknown JSON fields are ignored.
 */
export interface Hello {
  readonly oldestVersion: number
  readonly newestVersion: number
  readonly cluster: string
  /** The address that the sender advertises. */
  readonly address: string
  /** False if the sender cannot accept connections. Peers must then reuse the connections that the sender opens. */
  readonly dialable: boolean
  /**
   * A random ID for the process. It lets a node detect that a peer has restarted, or that the node has connected to
   * itself.
   */
  readonly instance: string
  /** Increases with each connection that the sender opens or accepts. */
  readonly sequence: number
}

type HelloError = 'bad_hello' | 'bad_hello_address'

export type HelloResult =
  | { readonly kind: 'more' }
  | { readonly kind: 'fault'; readonly reason: HelloError }
  | { readonly kind: 'hello'; readonly hello: Hello; readonly rest: Uint8Array }

const MAGIC = Buffer.from('GMHI', 'latin1')
const HEADER_BYTES = MAGIC.length + 2 + 4
const MAX_HELLO_BODY = 1024

export function encodeHello(hello: Hello): Uint8Array {
  const body = Buffer.from(JSON.stringify(hello), 'utf8')
  const bytes = Buffer.alloc(HEADER_BYTES + body.length)
  MAGIC.copy(bytes)
  bytes.writeUInt16BE(body.length, MAGIC.length)
  bytes.writeUInt32BE(crc32(body), MAGIC.length + 2)
  body.copy(bytes, HEADER_BYTES)
  return bytes
}

/** Buffers the first bytes of a connection until the hello message is complete. */
export class HelloReader {
  #buffered: Buffer = Buffer.alloc(0)

  push(chunk: Uint8Array): HelloResult {
    const bytes = Buffer.concat([this.#buffered, chunk])
    const magic = bytes.subarray(0, MAGIC.length)
    if (!magic.equals(MAGIC.subarray(0, magic.length))) return BAD_HELLO
    if (bytes.length < HEADER_BYTES) return this.#wait(bytes)
    const length = bytes.readUInt16BE(MAGIC.length)
    if (length > MAX_HELLO_BODY) return BAD_HELLO
    if (bytes.length < HEADER_BYTES + length) return this.#wait(bytes)
    const body = bytes.subarray(HEADER_BYTES, HEADER_BYTES + length)
    if (crc32(body) !== bytes.readUInt32BE(MAGIC.length + 2)) return BAD_HELLO
    return parseHello(body.toString('utf8'), bytes.subarray(HEADER_BYTES + length))
  }

  #wait(bytes: Buffer): HelloResult {
    this.#buffered = bytes
    return { kind: 'more' }
  }
}

const BAD_HELLO: HelloResult = { kind: 'fault', reason: 'bad_hello' }

function parseHello(input: string, rest: Uint8Array): HelloResult {
  const fields = tryParseJson(input)
  if (!isObject(fields)) return BAD_HELLO
  const { oldestVersion, newestVersion, cluster, address, dialable, instance, sequence } = fields
  const valid =
    isInteger(oldestVersion) &&
    isInteger(newestVersion) &&
    isVersionRange({ oldest: oldestVersion, newest: newestVersion }) &&
    typeof cluster === 'string' &&
    isCluster(cluster) &&
    typeof address === 'string' &&
    typeof dialable === 'boolean' &&
    typeof instance === 'string' &&
    isVisible(instance, MAX_ID_LENGTH) &&
    isInteger(sequence)
  if (!valid) return BAD_HELLO
  if (!isAddress(address)) return { kind: 'fault', reason: 'bad_hello_address' }
  const hello = { oldestVersion, newestVersion, cluster, address, dialable, instance, sequence }
  return { kind: 'hello', hello, rest }
}

interface LocalIdentity {
  readonly cluster: string
  readonly versions: VersionRange
  readonly networkType: NetworkType | undefined
  readonly address: string
  readonly instance: string
}

type HelloRejection =
  | 'other_cluster'
  | 'no_common_version'
  /** This node connected to itself under another hostname. */
  | 'own_address'
  /** Another node advertises this node's address. */
  | 'address_taken'
  | 'wrong_network'

/** Returns the reason to reject a peer's hello, or undefined if it is acceptable. */
export function checkHello(local: LocalIdentity, hello: Hello): HelloRejection | undefined {
  if (hello.instance === local.instance) return 'own_address'
  if (hello.cluster !== local.cluster) return 'other_cluster'
  const versions = { oldest: hello.oldestVersion, newest: hello.newestVersion }
  if (commonVersion(local.versions, versions) === undefined) return 'no_common_version'
  if (hello.address === local.address) return 'address_taken'
  const { host } = parseAddress(hello.address)
  // Check only IP addresses here. A hostname is checked later, when an outgoing connection resolves it.
  const isWrongNetwork =
    local.networkType && !needsResolving(host) && networkMismatch(local.networkType, host) !== undefined
  return isWrongNetwork ? 'wrong_network' : undefined
}
