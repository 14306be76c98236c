/**
 * A child process for the multi-process test. It replies to `ping …` with `pong …` and prints the frames that it
 * receives. It reads the commands `say <address> <text>` and `stop` from standard input.
 */
import { createInterface } from 'node:readline'
import { seededStream } from '#src/base/rng.ts'
import type { EngineEffect, EngineInput, MeshEngine } from '#src/mesh/engine/port.ts'
import { EngineHost, systemTimers } from '#src/mesh/transport/host.ts'
import { TcpTransport } from '#src/mesh/transport/tcp.ts'
import { pskLayer } from '#src/mesh/transport/tls-psk.ts'
import { encodeFrame, decodeFrame } from './test-node.ts'

interface SendCommand {
  readonly kind: 'say'
  readonly to: string
  readonly text: string
}

const TICK_MS = 20

class EchoEngine implements MeshEngine<SendCommand, string> {
  #wakeAtMs = 0
  #ticks = 0

  step(nowMs: number, input: EngineInput<SendCommand>): Array<EngineEffect<string>> {
    if (input.kind === 'wake') {
      this.#wakeAtMs = nowMs + TICK_MS
      return this.#ticks++ === 0 ? [{ kind: 'event', event: 'awake' }] : []
    }
    if (input.kind === 'unreachable') return [{ kind: 'event', event: `unreachable ${input.address}` }]
    if (input.kind === 'say') {
      return [{ kind: 'send', to: input.to, bytes: encodeFrame(input.text), urgent: false }]
    }
    const text = decodeFrame(input.bytes)
    const received = { kind: 'event', event: `heard ${input.from} ${text}` } as const
    const response = {
      kind: 'send',
      to: input.from,
      bytes: encodeFrame(`re: ${text}`),
      urgent: true,
    } as const
    return text.startsWith('re: ') ? [received] : [received, response]
  }

  nextWakeMs(): number {
    return this.#wakeAtMs
  }
}

const [listen = '127.0.0.1:0'] = process.argv.slice(2)
const transport = new TcpTransport({
  cluster: 'echo',
  listen,
  networkType: 'LOCAL',
  layer: pskLayer({ cluster: 'echo', secret: 'a secret of three processes' }),
  random: seededStream(process.pid, 'back-off'),
})
const host = new EngineHost<SendCommand, string>({
  engine: new EchoEngine(),
  transport,
  timers: systemTimers,
  onEvent: (event) => console.log(event),
  onListenerError: (error) => console.error(error),
  onBroken: (error) => console.error(error),
})
await host.start()
console.log(`address ${transport.address}`)

const lines = createInterface({ input: process.stdin })
lines.on('line', (line) => {
  const [command, to = '', ...args] = line.split(' ')
  if (command === 'say') host.command({ kind: 'say', to, text: args.join(' ') })
  else lines.close()
})
// Standard input also closes if the test process dies, so this process never outlives it.
lines.on('close', () => void host.stop())
