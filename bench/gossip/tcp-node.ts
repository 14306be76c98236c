// A child process of `tcp.ts`. It runs one node and reports the time of each event.
import { createNode, type MemberInfo } from '../../src/mesh/sdk/index.ts'

export type Command =
  | { readonly kind: 'join'; readonly addresses: readonly string[] }
  | { readonly kind: 'set'; readonly key: string }

export type Report =
  | { readonly kind: 'address'; readonly address: string }
  | { readonly kind: 'live'; readonly count: number }
  | { readonly kind: 'set' | 'key' | 'dead'; readonly subject: string; readonly atMs: number }

function isLive({ status }: MemberInfo): boolean {
  return status === 'alive' || status === 'suspect'
}

/** Uses CLOCK_MONOTONIC, which all processes on a machine share. */
function nowMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000
}

function report(message: Report): void {
  process.send?.(message)
}

const node = await createNode({ name: process.argv[2] ?? 'node' })
node.onEvent((event) => {
  if (event.kind === 'change') report({ kind: 'key', subject: event.key, atMs: nowMs() })
  if (event.kind === 'dead') report({ kind: 'dead', subject: event.member.name, atMs: nowMs() })
  if ('member' in event) report({ kind: 'live', count: node.members().filter(isLive).length })
})
process.on('message', (command: Command) => {
  if (command.kind === 'join') void node.join(command.addresses)
  else {
    report({ kind: 'set', subject: command.key, atMs: nowMs() })
    node.set(command.key, 'x'.repeat(32))
  }
})
process.once('disconnect', () => process.exit())
report({ kind: 'address', address: node.address })
