import { Readable } from 'node:stream'
import { describe, expect, it } from '@jest/globals'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { runStdioNode } from '#src/lab/maelstrom/node/stdio-node.ts'
import type { Body } from '#src/lab/maelstrom/protocol/messages.ts'
import { echo } from '#src/lab/maelstrom/workloads/echo.ts'

const line = (body: unknown) => `${JSON.stringify({ src: 'n2', dest: 'n1', body })}\n`
const INIT = line({ type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] })

/** Feeds these chunks to a node, and returns its replies and log lines. */
async function exchange(program: NodeProgram, pieces: readonly (string | Buffer)[]) {
  const [written, logged]: [string[], string[]] = [[], []]
  await runStdioNode(program, {
    input: Readable.from(pieces.map((piece) => Buffer.from(piece))),
    write: (text) => void written.push(text),
    log: (text) => void logged.push(text),
    seed: 1,
  })
  return { bodies: written.map((text): Body => JSON.parse(text).body), logged }
}

describe('a node on stdio streams', () => {
  it('[MAEL-3] survives a message whose handler throws', async () => {
    const program: NodeProgram = (host) => ({
      receive({ src, dest, body }) {
        if (body.type === 'bad') throw new Error('cannot cope')
        host.send({ src: dest, dest: src, body })
      },
    })
    const { bodies, logged } = await exchange(program, [
      line({ type: 'first' }) + line({ type: 'bad' }) + line({ type: 'last' }),
    ])
    expect(bodies.map(({ type }) => type)).toEqual(['first', 'last'])
    expect(logged).toEqual(['bad from n2 failed: cannot cope'])
  })

  it('[MAEL-3] survives malformed lines and logs the beginning of each', async () => {
    const lines = ['garbage', '', '[]', '{"src":"c1"}', '\u0000', 'x'.repeat(100_000)]
    const { bodies, logged } = await exchange(echo, [
      `${INIT}${lines.join('\n')}\n${line({ type: 'echo', msg_id: 2, echo: 1 })}`,
    ])
    expect(bodies.at(-1)).toEqual({ type: 'echo_ok', in_reply_to: 2, echo: 1 })
    expect(logged[0]).toBe('invalid message (not JSON): garbage')
    expect(logged.join('').length).toBeLessThan(2000)
  })

  it('[MAEL-3] accepts messages split across chunks, and several messages in one chunk', async () => {
    const requests = [2, 3, 4].map((id) => line({ type: 'echo', msg_id: id, echo: 'é' })).join('')
    const bytes = Buffer.from(INIT + requests)
    const cut = bytes.indexOf('é') + 1
    const { bodies } = await exchange(echo, [bytes.subarray(0, cut), bytes.subarray(cut)])
    expect(bodies.slice(1).map((body) => body['echo'])).toEqual(['é', 'é', 'é'])
  })

  it('[MAEL-3] rejects an unknown request with code 10 and a malformed request with code 12', async () => {
    const requests = [{ type: 'fly' }, { type: 'echo' }, { type: 5 }]
    const { bodies } = await exchange(echo, [
      INIT,
      ...requests.map((body, index) => line({ ...body, msg_id: 2 + index })),
    ])
    expect(bodies.slice(1).map(({ type, code }) => [type, code])).toEqual([
      ['error', 10],
      ['error', 12],
      ['error', 12],
    ])
  })
})
