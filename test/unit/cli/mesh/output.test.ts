import { describe, expect, it } from '@jest/globals'
import { formatResponse, formatStreamLine } from '#src/cli/mesh/format-response.ts'
import { SeedFailures, reportMembers } from '#src/cli/mesh/node-messages.ts'
import type { MemberEventKind } from '#src/mesh/sdk/node-event.ts'

const HUMAN_READABLE = { json: false, lines: false }

const members = {
  members: [
    { name: 'a', address: 'localhost:1', state: 'alive', self: true, phi: null, rtt_ms: null, metadata: {} },
    {
      name: 'bb',
      address: 'localhost:22',
      state: 'suspicious',
      self: false,
      phi: 1.5,
      rtt_ms: 0.25,
      metadata: { z: 1 },
    },
    { name: 'c', address: 'localhost:3', state: 'dead', self: false, phi: null, rtt_ms: null, metadata: {} },
  ],
}

describe('control command output', () => {
  it('shows members as a table, as lines or as JSON', () => {
    expect(formatResponse('members', members, HUMAN_READABLE)).toBe(
      [
        'NAME  ADDRESS       STATE       RTT      PHI  METADATA',
        'a *   localhost:1   alive       -        -    -',
        'bb    localhost:22  suspicious  0.25 ms  1.5  {"z":1}',
        'c     localhost:3   dead        -        -    -',
        '',
      ].join('\n'),
    )
    expect(formatResponse('members', members, { json: false, lines: true })).toBe(
      'Member: a localhost:1\nMember: bb localhost:22\n',
    )
    expect(JSON.parse(formatResponse('members', members, { json: true, lines: true }))).toEqual(members)
  })

  it('shows statistics, query responses and changes as lines', () => {
    expect(formatResponse('stats', { a: 1, b: { c: 2 } }, HUMAN_READABLE)).toBe('a: 1\nb.c: 2\n')
    const outcome = { responses: [{ from: 'a', ok: false, payload: 'no' }], silent: ['b'] }
    expect(formatResponse('query', outcome, HUMAN_READABLE)).toBe('a: failed: no\nb: no response\n')
    expect(formatResponse('keys', { keys: [{ key: 'a', value: 1 }], more: true }, HUMAN_READABLE)).toBe(
      'KEY  VALUE\na    1\nMore keys are available. Use a longer PREFIX to narrow the list.\n',
    )
    expect(formatStreamLine({ key: 'k', value: [1] }, HUMAN_READABLE)).toBe('k [1]\n')
    expect(formatStreamLine({ key: 'k' }, HUMAN_READABLE)).toBe('k (deleted)\n')
    expect(formatStreamLine({ event: 'join', name: 'x' }, HUMAN_READABLE)).toBe('join name=x\n')
    expect(formatStreamLine({ key: 'k' }, { json: true })).toBe('{"key":"k"}\n')
  })

  it('escapes control characters that come from the mesh', () => {
    const output = formatResponse('get', { key: 'k', value: 'a\u001b[2Jb\nc\u009bd' }, HUMAN_READABLE)
    expect(output).toBe('a\\u001b[2Jb\\u000ac\\u009bd\n')
    expect(formatStreamLine({ event: 'join', name: '\u001b]0;x' }, HUMAN_READABLE)).not.toContain('\u001b')
    expect(formatStreamLine({ key: 'a\u202etxt', value: '\u2066x\u2028' }, HUMAN_READABLE)).toBe(
      'a\\u202etxt \\u2066x\\u2028\n',
    )
  })
})

describe("a running node's output", () => {
  function reported() {
    const lines: string[] = []
    const notes: string[] = []
    const listener = reportMembers({ line: (text) => lines.push(text), note: (text) => notes.push(text) })
    const emit = (kind: MemberEventKind, name = 'x', isSelf = false) =>
      listener({
        kind,
        member: {
          name,
          address: 'h:1',
          generation: 1,
          incarnation: 0,
          status: 'alive',
          metadata: {},
          isSelf,
        },
      })
    return { lines, notes, emit }
  }

  it('reports each join, leave and metadata update of another node once', () => {
    const { lines, emit } = reported()
    emit('update', 'self', true)
    for (const kind of ['join', 'join', 'update', 'leave', 'forget'] as const) emit(kind)
    expect(lines).toEqual(['Node joined: x', 'Node updated: x', 'Node left: x'])
  })

  it('reports a dead member as left, and a recovered or restarted member as joined', () => {
    const { lines, notes, emit } = reported()
    for (const kind of ['join', 'suspect', 'alive', 'suspect', 'dead', 'alive', 'restart'] as const)
      emit(kind)
    expect(lines).toEqual([
      'Node joined: x',
      'Node left: x',
      'Node joined: x',
      'Node left: x',
      'Node joined: x',
    ])
    expect(notes).toContain('x (h:1) is dead: it did not respond in time')
    expect(notes).toContain('x (h:1) is no longer suspicious')
  })

  it('[MESH-1] explains why each seed node has not responded', () => {
    const seeds = new SeedFailures(['a:1', 'b:2'])
    seeds.add('a:1', 'ECONNREFUSED')
    seeds.add('other:3', 'ECONNREFUSED')
    expect(seeds.text).toBe('a:1 refused the connection, b:2 has not responded')
  })
})
