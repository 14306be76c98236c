import { describe, expect, it } from '@jest/globals'
import { checkUniqueIds } from '#src/lab/maelstrom/bench/checkers/simple.ts'
import { VirtualClock } from '#src/lab/maelstrom/bench/clock.ts'
import { canonical, type Json, parseRawJson } from '#src/base/exact-json.ts'
import { highestOffsets } from '#src/lab/maelstrom/bench/load/kafka-client.ts'
import { Journal } from '#src/lab/maelstrom/bench/network/journal.ts'
import { Network } from '#src/lab/maelstrom/bench/network/network.ts'
import { parseRoutedLine } from '#src/lab/maelstrom/bench/run/processes.ts'
import { attachServices } from '#src/lab/maelstrom/bench/services.ts'
import { ok, buildHistory } from '#support/maelstrom/checkers/example.ts'
import { seededStream } from '#src/base/rng.ts'
import { LineReader } from '#src/lab/maelstrom/protocol/line-reader.ts'

function readLines(chunks: readonly Buffer[], maxLength = 100): string[] {
  const lines: string[] = []
  const reader = new LineReader(
    maxLength,
    (line) => lines.push(line),
    (beginning) => lines.push(`too long: ${beginning}`),
  )
  for (const chunk of chunks) reader.push(chunk)
  reader.end()
  return lines
}

describe("the reader of a node's output", () => {
  it('reassembles lines from arbitrary chunks, skips blank lines, and keeps an unterminated last line', () => {
    const serialized = Buffer.from('{"a":"ü€"}\n\n  \nsecond line\nrest')
    const expectedLines = ['{"a":"ü€"}', 'second line', 'rest']
    expect(readLines([serialized])).toEqual(expectedLines)
    expect(readLines([...serialized].map((byte) => Buffer.from([byte])))).toEqual(expectedLines)
  })

  it('truncates an overlong line and continues with the next line', () => {
    const chunks = ['first\nlong', 'er than five', ' letters\nlast'].map((serialized) =>
      Buffer.from(serialized),
    )
    expect(readLines(chunks, 5)).toEqual(['first', 'too long: longer than five', 'last'])
  })
})

const LARGE = '18446744073709551615'
const line = (body: string) => `{"src":"n0","dest":"lin-kv","body":${body}}`

/** Sends these bodies from n0, and returns the replies that n0 receives. */
function exchange(bodies: readonly string[]): string[] {
  const clock = new VirtualClock()
  const latency = { meanMs: 0, kind: 'constant' } as const
  const network = new Network(
    clock,
    { latency, loss: 0, delivery: 'prompt' },
    seededStream(1, 'x'),
    new Journal(false),
  )
  attachServices(network, (name) => seededStream(1, name))
  const replies: string[] = []
  network.attach('n0', ({ body }) => replies.push(JSON.stringify(body)))
  for (const body of bodies) {
    const parsed = parseRoutedLine(line(body))
    if (parsed.ok) network.send(parsed.message)
    while (clock.step());
  }
  return replies
}

describe('a message from a node', () => {
  it('preserves large integers on the network, in stores and in msg_id', () => {
    expect(
      exchange([
        `{"type":"write","key":${LARGE},"value":[${LARGE}],"msg_id":9007199254740993}`,
        `{"type":"read","key":${LARGE},"msg_id":1}`,
        `{"type":"read","key":18446744073709551614,"msg_id":2}`,
      ]),
    ).toEqual([
      '{"type":"write_ok","in_reply_to":9007199254740993}',
      `{"type":"read_ok","value":[${LARGE}],"in_reply_to":1}`,
      expect.stringContaining('"code":20'),
    ])
  })

  it('is applied by a store without a reply if it has no msg_id', () => {
    const bodies = ['{"type":"write","key":1,"value":2,"msg_id":null}', '{"type":"read","key":1,"msg_id":1}']
    expect(exchange(bodies)).toEqual(['{"type":"read_ok","value":2,"in_reply_to":1}'])
  })

  it('[GLOM-1] can contain IDs that exceed the precision of a JavaScript number', () => {
    const ids = ['9007199254740992', '9007199254740993', '9007199254740993'].map(
      (id) => parseRawJson(id) as Json,
    )
    const { valid, duplicated } = checkUniqueIds(buildHistory(ids.map((id) => ok('generate', null, id))))
    expect([valid, duplicated]).toEqual([false, { '9007199254740993': 2 }])
    expect(canonical(parseRawJson('{"b":[1e300,-9007199254740993],"a":0.5000000000000000}') as Json)).toBe(
      '{"a":0.5,"b":[1e+300,-9007199254740993]}',
    )
  })

  it('[GLOM-1] can have any body fields besides type when it is sent between servers', () => {
    expect(parseRoutedLine(line('{"type":"gossip","msg_id":null,"in_reply_to":"x"}'))).toMatchObject({
      ok: true,
    })
    expect(parseRoutedLine(line('{"msg_id":1}'))).toMatchObject({
      ok: false,
      reason: 'type is not a string',
    })
  })

  it('[GLOM-1] is malformed if it is nested too deeply', () => {
    const nested = (depth: number) => line(`{"type":"x","y":${'['.repeat(depth)}${']'.repeat(depth)}}`)
    expect(parseRoutedLine(nested(100))).toMatchObject({ ok: true })
    expect(parseRoutedLine(nested(100_000))).toEqual({
      ok: false,
      reason: 'nested more than 500 levels deep',
    })
    const serialized = JSON.stringify({ type: 'x', y: '[\\"{'.repeat(1000) })
    expect(parseRoutedLine(line(serialized))).toMatchObject({ ok: true })
  })

  it('can be a poll reply with a very large number of messages', () => {
    const pairs = Array.from({ length: 300_000 }, (_, offset) => [offset, 0] as const)
    expect(highestOffsets({ k: pairs, l: [] })).toEqual({ k: 299_999 })
  })
})
