import { describe, expect, it } from '@jest/globals'
import { isOwnMachine, nodeAccess, type NodeSecurity } from '../../src/mesh-node/node-access.ts'
import { hostFault } from '../../src/platform/http/web-pages.ts'
import { RequestRejectedError } from '../../src/platform/http/problems.ts'

interface Caller {
  readonly ip?: string
  readonly isProven?: boolean
  readonly headers?: Readonly<Record<string, string>>
  readonly isRead?: boolean
}

interface Node {
  readonly security?: NodeSecurity
  readonly openReads?: boolean
}

/** The refusal, or `welcome`. The node is at 10.0.0.9. */
function verdict(
  { ip = '127.0.0.1', isProven = false, headers = {}, isRead = false }: Caller,
  { security = 'plain', openReads = false }: Node = {},
): string {
  const request = {
    method: isRead ? 'GET' : 'PUT',
    target: '/keys/a',
    headers,
    connection: { remoteAddress: ip, localAddress: '10.0.0.9', encrypted: isProven },
    readBody: async () => new Uint8Array(),
  }
  try {
    void nodeAccess({ security, openReads }).identify(request)
    return 'welcome'
  } catch (error) {
    return error instanceof RequestRejectedError ? `${error.code}: ${error.message}` : String(error)
  }
}

describe('callers of a node without secret', () => {
  it.each(['127.0.0.1', '127.9.9.9', '::1', '::ffff:127.0.0.1'])('[CTL-6] %s is this machine', (ip) => {
    expect(isOwnMachine(ip, '10.0.0.9')).toBe(true)
    expect(verdict({ ip })).toBe('welcome')
  })

  it.each(['10.0.0.1', '192.168.1.1', '::ffff:10.0.0.1', 'fe80::1', '128.0.0.1', ''])(
    '[CTL-6] %s is another machine',
    (ip) => {
      expect(isOwnMachine(ip, '10.0.0.9')).toBe(false)
      expect(verdict({ ip })).toMatch(/^forbidden/)
      expect(verdict({ ip, isRead: true })).toMatch(/^forbidden/)
    },
  )

  it('[CTL-6] both ends at one address are one machine', () => {
    expect(verdict({ ip: '10.0.0.9' })).toBe('welcome')
    expect(isOwnMachine('', '')).toBe(false)
  })

  it('[CTL-6] with open reads everyone can read, and do nothing else', () => {
    expect(verdict({ ip: '10.0.0.1', isRead: true }, { openReads: true })).toBe('welcome')
    expect(verdict({ ip: '10.0.0.1' }, { openReads: true })).toMatch(/^forbidden/)
  })

  it('[CTL-6] requests that a proxy on this machine forwards are not of this machine', () => {
    expect(verdict({ headers: { 'x-forwarded-for': '10.0.0.1' } })).toMatch(/^forbidden/)
  })
})

describe('callers of a node with a secret or certificates', () => {
  it.each([
    ['secret', /^forbidden: .*--secret-file FILE/],
    ['certificates', /^forbidden: .*--tls-key FILE --tls-cert FILE --tls-ca FILE/],
  ] as const)('[CTL-1] prove themselves over TLS, also on its own machine: %s', (security, rejection) => {
    for (const ip of ['127.0.0.1', '10.0.0.9', '10.0.0.1']) {
      expect(verdict({ ip }, { security })).toMatch(rejection)
      expect(verdict({ ip, isRead: true }, { security })).toMatch(rejection)
      expect(verdict({ ip, isProven: true }, { security })).toBe('welcome')
    }
    expect(verdict({ isRead: true }, { security, openReads: true })).toBe('welcome')
    expect(verdict({}, { security, openReads: true })).toMatch(rejection)
  })
})

describe('web pages', () => {
  it.each([
    { origin: 'http://localhost:8081' },
    { origin: 'null' },
    { 'sec-fetch-site': 'cross-site' },
    { 'sec-fetch-site': 'same-site' },
    { 'sec-fetch-site': 'same-origin' },
  ])('[CTL-7] a page in a browser is refused: %j', (headers) => {
    expect(verdict({ headers })).toMatch(/^forbidden: web pages/)
    expect(verdict({ headers, isProven: true, isRead: true }, { openReads: true })).toMatch(/^forbidden: web/)
  })

  const hosts = { names: ['node.example'], remedy: 'use its address' }
  const rejectionOf = (host: string) => hostFault({ target: '/keys/a', headers: { host } }, hosts)?.code

  it.each([
    'localhost',
    'LOCALHOST:8081',
    '127.0.0.1:8081',
    '[::1]:8081',
    '192.168.1.5:8081',
    'Node.Example:80',
    'node.example.',
  ])('[CTL-7] the host %s is served', (host) => {
    expect(rejectionOf(host)).toBeUndefined()
  })

  it.each(['', 'evil.example', 'localhost.evil.example', '127.0.0.1.evil.example:8081', 'evil'])(
    '[CTL-7] the host %s is refused: its owner may have made it point here',
    (host) => {
      expect(rejectionOf(host)).toBe('host_not_served')
    },
  )
})
