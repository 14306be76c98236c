import { crc32 } from 'node:zlib'
import { MAX_ID_LENGTH } from '../wire/limits.ts'
import { commonVersion, isVersionRange, type VersionRange } from '../wire/messages.ts'
import { isCluster, isVisible } from '../wire/strings.ts'
import { isAddress, needsResolving, networkMismatch, type NetworkType, parseAddress } from './addresses.ts'

/**
 * The first bytes of every connection, in both directions, identify the sender. The encoding is the same in every version of
 * the protocol, so that nodes of different versions can tell why they refuse each other: magic (4), length (u16), checksum
 * (u32, CRC-32 of the body), body (JSON; unknown fields are ignored).
 */
export interface Hello {
  readonly oldestVersion: number
  readonly newestVersion: number
  readonly cluster: string
  /** The address that the sender advertises. */
  readonly address: string
  /** false: the sender cannot be dialled and is served over the connections that it opens. */
  readonly dialable: boolean
  /** Random per process. Distinguishes a restarted node from its predecessor, and detects a node that dialled itself. */
  readonly instance: string
  /** Counts the sender's connections. */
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

/** Collects the first bytes of a connection until the hello is complete. Buffers at most one hello. */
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
  const fields = parseFields(input)
  const { oldestVersion, newestVersion, cluster, address, dialable, instance, sequence } = fields
  const valid =
    isVersion(oldestVersion) &&
    isVersion(newestVersion) &&
    isVersionRange({ oldest: oldestVersion, newest: newestVersion }) &&
    typeof cluster === 'string' &&
    isCluster(cluster) &&
    typeof address === 'string' &&
    typeof dialable === 'boolean' &&
    typeof instance === 'string' &&
    isVisible(instance, MAX_ID_LENGTH) &&
    typeof sequence === 'number' &&
    Number.isSafeInteger(sequence)
  if (!valid) return BAD_HELLO
  if (!isAddress(address)) return { kind: 'fault', reason: 'bad_hello_address' }
  const hello = { oldestVersion, newestVersion, cluster, address, dialable, instance, sequence }
  return { kind: 'hello', hello, rest }
}

function parseFields(input: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(input)
    return typeof value === 'object' && value !== null ? { ...value } : {}
  } catch {
    return {}
  }
}

function isVersion(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value)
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
  /** This node has dialled itself by another name. */
  | 'own_address'
  /** Another node advertises this node's address. */
  | 'address_taken'
  | 'wrong_network'

/** Returns why the sender of a hello is refused, or undefined. */
export function checkHello(local: LocalIdentity, hello: Hello): HelloRejection | undefined {
  if (hello.instance === local.instance) return 'own_address'
  if (hello.cluster !== local.cluster) return 'other_cluster'
  const versions = { oldest: hello.oldestVersion, newest: hello.newestVersion }
  if (commonVersion(local.versions, versions) === undefined) return 'no_common_version'
  if (hello.address === local.address) return 'address_taken'
  const { host } = parseAddress(hello.address)
  // Names are checked when they are dialled.
  const isWrongNetwork =
    local.networkType && !needsResolving(host) && networkMismatch(local.networkType, host) !== undefined
  return isWrongNetwork ? 'wrong_network' : undefined
}
