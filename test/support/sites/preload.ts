// Loaded with `--import` into servers and players.
// It sends their connections through the proxy, so that they run unmodified.
import { Socket, type TcpSocketConnectOpts } from 'node:net'
import { addressOf, parseAddress } from './addresses.ts'

const localAddress = process.env['RIG_SOURCE_ADDRESS'] ?? ''
const source = parseAddress(localAddress)
if (!source) throw new Error(`RIG_SOURCE_ADDRESS=${localAddress} does not belong to a site`)

// oxlint-disable-next-line typescript/unbound-method -- It is always called with a socket as `this`.
const { connect } = Socket.prototype

Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
  // `net.connect` passes its normalized arguments as one array.
  const [first, second, third] = args.flat()
  const [options, listener] = (
    typeof first === 'object' ? [first, second] : [{ port: first, host: second }, third]
  ) as [TcpSocketConnectOpts, (() => void) | undefined]
  const target = parseAddress(options.host)
  // Players use the proxy even for their own site, so that the site can be cut off from them.
  if (!target || (target.site === source.site && source.role === 'server'))
    return Reflect.apply(connect, this, args)
  const proxied = { ...options, host: addressOf(target.site, 'proxy'), localAddress }
  return Reflect.apply(connect, this, listener ? [proxied, listener] : [proxied])
}

// A closed IPC channel means that the rig has exited.
process.once('disconnect', () => process.exit(1))
