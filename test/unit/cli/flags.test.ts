import { describe, expect, it } from '@jest/globals'
import { type Command, commandHelp, closestMatch, readCommandLine } from '#src/cli/flags.ts'
import { UP } from '#src/cli/up/up.ts'
import { text, wholeNumber } from '#src/platform/config/parsers.ts'

const COMMAND = {
  name: 'send',
  description: 'Sends a message.',
  args: '[NAME …]',
  flags: {
    nodeAddr: { placeholder: 'HOST:PORT', parse: text, description: 'the node' },
    hops: {
      placeholder: 'N',
      parse: wholeNumber(1, 9),
      default: '3',
      description: 'maximum hop count',
      letter: 'n',
    },
    to: { placeholder: 'NAME', parse: text, multiple: true, description: 'a receiver; may be repeated' },
    trace: {
      placeholder: 'FILE',
      parse: text,
      optional: true,
      description: 'every message, to FILE or standard output',
    },
    json: { description: 'print JSON' },
    rounds: { description: 'rounds too', of: ['watch', 'events'] },
  },
} satisfies Command

const NOTHING = { nodeAddr: undefined, hops: 3, to: [], trace: undefined, json: false, rounds: false }

const read = (...argv: string[]) => readCommandLine(COMMAND, argv)

describe('the flag parser', () => {
  it('[CLI-1] applies defaults for omitted flags', () => {
    expect(read()).toEqual({ flags: NOTHING, args: [], passthrough: [] })
  })

  it.each([
    [['-nodeAddr=a:1']],
    [['--nodeAddr=a:1']],
    [['-nodeAddr', 'a:1']],
    [['--node-addr', 'a:1']],
    [['-NODEADDR=a:1']],
  ])('accepts one or two dashes, and a value after "=" or in the next argument: %j', (argv) => {
    expect(read(...argv).flags).toEqual({ ...NOTHING, nodeAddr: 'a:1' })
  })

  it('does not consume the next argument for a flag that takes no value', () => {
    expect(read('--json', 'x')).toMatchObject({ flags: { json: true }, args: ['x'] })
    expect(read('--json=false', '-n', '5')).toMatchObject({ flags: { json: false, hops: 5 }, args: [] })
    expect(read('--trace', '--json').flags).toMatchObject({ trace: '', json: true })
  })

  it('stops at "--", and treats negative numbers and "-" as positional arguments', () => {
    const argv = ['temperature', '-5', '-', '--', '-x', '--']
    expect(read(...argv).args).toEqual(['temperature', '-5', '-', '-x', '--'])
    expect(readCommandLine({ ...COMMAND, passthrough: 'ARGS' }, argv)).toMatchObject({
      args: ['temperature', '-5', '-'],
      passthrough: ['-x', '--'],
    })
  })

  it('collects repeatable flags, and keeps the last value of other flags unless repeats are rejected', () => {
    const argv = ['--to', 'a', '--to=b', '--hops=1', '--hops=2']
    expect(read(...argv).flags).toMatchObject({ to: ['a', 'b'], hops: 2 })
    expect(() => readCommandLine({ ...COMMAND, rejectsRepeats: true }, argv)).toThrow(
      /^--hops: can be used only once$/,
    )
  })

  it.each([
    [['--hopps=1'], '--hopps: unknown flag; did you mean --hops?'],
    [['--colour', 'red'], '--colour: unknown flag'],
    [['--node-addr'], '--node-addr: requires a value: HOST:PORT'],
    [['--node-addr', '--json'], '--node-addr: requires a value: HOST:PORT'],
    [['--node-addr='], '--node-addr: requires a value: HOST:PORT'],
    [['--hops=10'], '--hops: "10" is not a whole number from 1 to 9'],
    [['--json=maybe'], '--json: "maybe" is neither true nor false'],
    [['--rounds'], '--rounds: not supported by "send", only by "watch", "events"'],
    [['--hops=x', '-nodeAddr'], '-nodeAddr: requires a value: HOST:PORT\n--hops: "x" is not a'],
  ])('rejects %j and names the flag', (argv, message) => {
    expect(() => read(...argv)).toThrow(message)
  })

  it.each([
    ['KEY VALUE', ['k'], '"send": expected KEY VALUE'],
    ['KEY [VALUE]', ['a', 'b', 'c'], '"send": expected KEY [VALUE]'],
    ['KEY …', [], '"send": expected KEY …'],
  ])('[CLI-1] checks the positional arguments of %s and rejects %j', (args, argv, message) => {
    expect(() => readCommandLine({ ...COMMAND, args }, argv)).toThrow(message)
    expect(readCommandLine({ ...COMMAND, args }, ['a', 'b']).args).toEqual(['a', 'b'])
  })

  it('[CLI-1] lists each flag and its default in the help', () => {
    expect(commandHelp(COMMAND)).toBe(`Sends a message.

Usage: gamemesh send [NAME …] [flags]

  --node-addr HOST:PORT     the node
  -n, --hops N              maximum hop count (default: 3)
  --to NAME                 a receiver; may be repeated
  --trace [FILE]            every message, to FILE or standard output
  --json                    print JSON
`)
  })

  it('[CLI-1] suggests a name for a typo of one or two letters', () => {
    expect(closestMatch('strat', ['start', 'rtt', 'stats'])).toBe('start')
    expect(closestMatch('glomer', ['gossiper', 'glomers'])).toBe('glomers')
    expect([closestMatch('deploy', ['up', 'delete']), closestMatch('', ['up'])]).toEqual([
      undefined,
      undefined,
    ])
  })
})

describe('gamemesh up', () => {
  it('[CLI-1] accepts a port and a data folder', () => {
    const line = ['--port', '9080', '--data-dir=/srv/data']
    expect(readCommandLine(UP, line).flags).toEqual({ port: 9080, dataDir: '/srv/data' })
  })

  it.each([
    ['server.ts now', 'expected [PROGRAM]'],
    ['--prot 1', '--prot: unknown flag; did you mean --port?'],
    ['--port 65534', 'from 1 to 65533'],
    ['--port http', 'from 1 to 65533'],
    ['--data-dir=', '--data-dir: requires a value'],
  ])('[CLI-1] rejects "%s": %s', (line, message) => {
    expect(() => readCommandLine(UP, line.split(' '))).toThrow(message)
  })
})
