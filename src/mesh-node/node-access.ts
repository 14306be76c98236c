import type { IncomingMessage } from 'node:http'
import { type Caller, forbidden } from '../platform/http/callers.ts'
import type { Authenticator } from '../platform/http/middleware/auth.ts'

/** How connections to a mesh node are secured, and so what a caller can prove itself with. */
export type NodeSecurity = 'plain' | 'secret' | 'certificates'

export interface NodeAccess {
  readonly security: NodeSecurity
  /** Everyone who can reach the port may read. */
  readonly openReads: boolean
}

const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'x-real-ip']
const OPERATOR: Caller = { kind: 'operator', name: 'node', readOnly: false }

const ACCESS_HINTS: Readonly<Record<NodeSecurity, string>> = {
  plain: 'this node has no secret, so it can only be called from its own machine',
  secret:
    'this node has a secret: add --secret-file FILE (and --cluster NAME, if the cluster has one) to the command',
  certificates: 'this node has certificates: add --tls-key FILE --tls-cert FILE --tls-ca FILE to the command',
}

/**
 * Callers of a mesh node prove themselves over TLS, with the secret or a certificate of the cluster. A node without either
 * trusts its own machine. An address proves nothing where there is a secret: behind a TCP proxy or sidecar all callers have
 * that of this machine.
 */
export function nodeAccess({ security, openReads }: NodeAccess): Authenticator {
  return {
    requiresCredential: () => true,
    identify(request) {
      const { headers, method, socket } = request
      const fetchSite = headers['sec-fetch-site']
      if (headers['origin'] !== undefined || (fetchSite !== undefined && fetchSite !== 'none'))
        throw forbidden('web pages may not talk to a node')
      if ('encrypted' in socket || (security === 'plain' && isLocalRequest(request))) return OPERATOR
      const isRead = method === 'GET' || method === 'HEAD'
      if (isRead && openReads) return OPERATOR
      throw forbidden(ACCESS_HINTS[security] + (isRead ? '; or start the node with --open-reads' : ''))
    },
  }
}

function isLocalRequest({ headers, socket }: Pick<IncomingMessage, 'headers' | 'socket'>): boolean {
  const { remoteAddress = '', localAddress = '' } = socket
  return isOwnMachine(remoteAddress, localAddress) && !PROXY_HEADERS.some((name) => name in headers)
}

/** As sockets write addresses; a socket for both families writes IPv4 as IPv6. */
const LOOPBACK = /^(?:(?:::ffff:)?127\..*|::1)$/

/** Both ends of a connection have one address only if it never leaves the machine. */
export function isOwnMachine(remoteAddress: string, localAddress: string): boolean {
  return LOOPBACK.test(remoteAddress) || (remoteAddress !== '' && remoteAddress === localAddress)
}
