import type { Socket } from 'node:net'
import { describe, expect, it } from '@jest/globals'
import { isOwnMachine, nodeAccess, type NodeSecurity } from '#src/mesh-node/node-access.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'

interface Caller {
  readonly ip?: string
  readonly isEncrypted?: boolean
  readonly headers?: Readonly<Record<string, string>>
  readonly isRead?: boolean
}

interface Node {
  readonly security?: NodeSecurity
  readonly openReads?: boolean
}

/** Returns `allowed` or the rejection. The node's address is 10.0.0.9. */
function checkAccess(
  { ip = '127.0.0.1', isEncrypted = false, headers = {}, isRead = false }: Caller,
  { security = 'plain', openReads = false }: Node = {},
): string {
  const request = {
    method: isRead ? 'GET' : 'PUT',
    headers,
    socket: {
      remoteAddress: ip,
      localAddress: '10.0.0.9',
      ...(isEncrypted && { encrypted: true }),
    } as Socket,
  }
  try {
    void nodeAccess({ security, openReads }).identify(request)
    return 'allowed'
  } catch (error) {
    return error instanceof RequestRejectedError ? `${error.code}: ${error.message}` : String(error)
  }
}

describe('callers of a node without a secret', () => {
  it.each(['127.0.0.1', '127.9.9.9', '::1', '::ffff:127.0.0.1'])('[CTL-1] %s is a local address', (ip) => {
    expect(isOwnMachine(ip, '10.0.0.9')).toBe(true)
    expect(checkAccess({ ip })).toBe('allowed')
  })

  it.each(['10.0.0.1', '192.168.1.1', '::ffff:10.0.0.1', 'fe80::1', '128.0.0.1', ''])(
    '[CTL-1] %s is a remote address',
    (ip) => {
      expect(isOwnMachine(ip, '10.0.0.9')).toBe(false)
      expect(checkAccess({ ip })).toMatch(/^forbidden/)
      expect(checkAccess({ ip, isRead: true })).toMatch(/^forbidden/)
    },
  )

  it('[CTL-1] a connection with the same address at both ends is local', () => {
    expect(checkAccess({ ip: '10.0.0.9' })).toBe('allowed')
    expect(isOwnMachine('', '')).toBe(false)
  })

  it('[CTL-1] with open reads, anyone can read but not write', () => {
    expect(checkAccess({ ip: '10.0.0.1', isRead: true }, { openReads: true })).toBe('allowed')
    expect(checkAccess({ ip: '10.0.0.1' }, { openReads: true })).toMatch(/^forbidden/)
  })

  it('[CTL-1] a request that a local proxy forwards is not local', () => {
    expect(checkAccess({ headers: { 'x-forwarded-for': '10.0.0.1' } })).toMatch(/^forbidden/)
  })
})

describe('callers of a node with a secret or certificates', () => {
  it.each([
    ['secret', /^forbidden: .*--secret-file FILE/],
    ['certificates', /^forbidden: .*--tls-key FILE --tls-cert FILE --tls-ca FILE/],
  ] as const)('[CTL-1] must authenticate over TLS, even on the same machine: %s', (security, rejection) => {
    for (const ip of ['127.0.0.1', '10.0.0.9', '10.0.0.1']) {
      expect(checkAccess({ ip }, { security })).toMatch(rejection)
      expect(checkAccess({ ip, isRead: true }, { security })).toMatch(rejection)
      expect(checkAccess({ ip, isEncrypted: true }, { security })).toBe('allowed')
    }
    expect(checkAccess({ isRead: true }, { security, openReads: true })).toBe('allowed')
    expect(checkAccess({}, { security, openReads: true })).toMatch(rejection)
  })
})

describe('web pages', () => {
  it.each([
    { origin: 'http://localhost:8081' },
    { origin: 'null' },
    { 'sec-fetch-site': 'cross-site' },
    { 'sec-fetch-site': 'same-site' },
    { 'sec-fetch-site': 'same-origin' },
  ])('[CTL-1] a request from a web page is rejected: %j', (headers) => {
    expect(checkAccess({ headers })).toMatch(/^forbidden: requests from web pages/)
    expect(checkAccess({ headers, isEncrypted: true, isRead: true }, { openReads: true })).toMatch(
      /^forbidden: requests from web pages/,
    )
  })
})
