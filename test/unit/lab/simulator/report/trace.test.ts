import { describe, expect, it } from '@jest/globals'
import { Epidemic } from '#src/lab/simulator/epidemic/epidemic.ts'
import { MERGE_RULES, NodeStates, type Write } from '#src/lab/simulator/epidemic/written-values.ts'
import type { EpidemicOptions } from '#src/lab/simulator/epidemic/options.ts'
import { plainContent } from '#src/lab/simulator/epidemic/report.ts'
import { traceLine } from '#src/lab/simulator/report/epidemic/epidemic-report.ts'
import { MAX_PAYLOAD_KEYS } from '#src/lab/simulator/report/envelope.ts'

interface Line {
  readonly from: string
  readonly messageId: string | null
  readonly type: string
  readonly payload: Readonly<Record<string, unknown>>
  readonly payloadLeftOut?: number
}

function runTrace(options: EpidemicOptions, writes?: readonly Write[]): Line[] {
  const lines: Line[] = []
  const epidemic: Epidemic = new Epidemic(options, {
    message: (...sent) => lines.push(JSON.parse(traceLine(epidemic, getContent, sent))),
  })
  const states = writes && new NodeStates(epidemic, writes, MERGE_RULES.lww)
  const getContent = (broadcasts: readonly number[]) =>
    states?.getContent(broadcasts) ?? plainContent(broadcasts)
  epidemic.advance(Infinity)
  return lines
}

describe('the payload in a trace line', () => {
  it("is the broadcast's own key by default", () => {
    const lines = runTrace({})
    expect(lines.length).toBeGreaterThan(9)
    for (const { messageId, payload } of lines) expect(payload).toEqual({ [messageId ?? '']: true })
  })

  it('is the written value if the broadcast carries a write', () => {
    const lines = runTrace({ messages: 2, origins: [0, 5] }, [
      { key: 'x', value: 7 },
      { key: 'y', value: 'a' },
    ])
    const payloads = new Map(lines.map(({ messageId, payload }) => [messageId, payload]))
    expect(payloads).toEqual(
      new Map([
        ['message-0', { x: 7 }],
        ['message-1', { y: 'a' }],
      ]),
    )
  })

  it("is the sender's state for a ping, and the missing data for a response", () => {
    const lines = runTrace({ nodes: 2, fanout: 1, messages: 3, drop: 0, strategy: 'pull' })
    const pings = lines.filter(({ type }) => type === 'ping')
    const all = { 'message-0': true, 'message-1': true, 'message-2': true }
    for (const { from, payload } of pings) expect(payload).toEqual(from === 'node-0' ? all : {})
    expect(lines.find(({ type }) => type === 'update')).toMatchObject({
      from: 'node-0',
      messageId: null,
      payload: all,
    })
  })

  it('is limited in size and reports how many keys were omitted', () => {
    const messages = MAX_PAYLOAD_KEYS + 10
    const update = runTrace({ nodes: 2, fanout: 1, messages, drop: 0, strategy: 'pull' }).find(
      ({ type }) => type === 'update',
    )
    expect(Object.keys(update?.payload ?? {})).toHaveLength(MAX_PAYLOAD_KEYS)
    expect(update?.payloadLeftOut).toBe(10)
  })
})
