import { afterEach, describe, expect, it, jest } from '@jest/globals'
import { maelstrom } from '#src/cli/glomers/maelstrom.ts'
import { MaelstromProcess } from './maelstrom-process.ts'

const running: MaelstromProcess[] = []

async function started(...args: readonly string[]): Promise<MaelstromProcess> {
  const node = new MaelstromProcess(...args)
  running.push(node)
  expect(await node.init('n2', 'n3')).toEqual({ type: 'init_ok', in_reply_to: 1 })
  return node
}

afterEach(() => {
  jest.restoreAllMocks()
  for (const node of running.splice(0)) node.kill()
})

describe('a node process', () => {
  it('[MAEL-3] echoes messages and exits with status 0 when stdin closes', async () => {
    const node = await started('echo')
    for (const echo of ['please', null, { deep: [1, { ünï: '☃' }] }])
      expect(await node.request({ type: 'echo', echo })).toMatchObject({ type: 'echo_ok', echo })
    expect(node.messages.every(({ src, dest }) => src === 'n1' && dest === 'c1')).toBe(true)
    expect(await node.end()).toMatchObject({ status: 0, stderr: '' })
  })

  it('[MAEL-3] keeps replying when stderr is closed, and exits despite pending timers', async () => {
    const node = await started('broadcast', '--variant', 'batched')
    node.closeLog()
    for (let message = 0; message < 3; message++) {
      node.line('garbage')
      expect(await node.request({ type: 'broadcast', message })).toMatchObject({ type: 'broadcast_ok' })
    }
    expect((await node.end()).status).toBe(0)
  })

  it('exits with an error message when stdout is closed', async () => {
    const node = await started('echo')
    node.closeOutput()
    for (let count = 0; count < 3; count++) node.send('c1', { type: 'echo', msg_id: count, echo: 1 })
    const { status, stderr } = await node.ended
    expect(status).toBe(1)
    expect(stderr).toMatch(/^gamemesh: cannot write to standard output: .*\n$/)
  })

  it.each([
    [['chess'], 'choose from: echo, unique-ids, broadcast'],
    [['kafka', '--variant', 'x'], 'choose from: single, multi, efficient, interleaved'],
    [[], 'run "maelstrom list"'],
    [['echo', '--loud'], '--loud'],
  ])('exits with status 2 and lists the valid choices for an unknown name: %j', async (args, message) => {
    const written = jest.spyOn(process.stderr, 'write').mockReturnValue(true)
    expect(await maelstrom(args)).toBe(2)
    expect(written.mock.calls.join('')).toContain(message)
  })

  it('lists the workloads and their variants', async () => {
    const written = jest.spyOn(process.stdout, 'write').mockReturnValue(true)
    expect(await maelstrom(['list'])).toBe(0)
    expect(written.mock.calls.join('')).toMatch(/^echo\n  plain .*\(default\)\n[^]*txn-rw-register\n/)
  })
})
