import { describe, expect, it } from '@jest/globals'
import { readCommandLine } from '#src/cli/flags.ts'
import { type Request, controlCommand, buildRequest } from '#src/cli/mesh/control-command.ts'
import type { ControlCommand } from '#src/cli/mesh/commands.ts'

function build(command: ControlCommand, ...argv: readonly string[]): Request {
  return buildRequest(command, readCommandLine(controlCommand(command), argv))
}

describe('building a control request', () => {
  it('parses values as JSON or strings, and URL-encodes keys', () => {
    expect(build('set', 'a/b ?', '{"x":1}')).toMatchObject({
      method: 'PUT',
      path: '/keys/a%2Fb%20%3F',
      body: { x: 1 },
    })
    expect(build('set', 'k', 'plain words')).toMatchObject({ body: 'plain words' })
    expect(build('keys', 'p/')).toMatchObject({ path: '/keys?prefix=p%2F' })
    expect(build('broadcast', 'n', '--ttl=2')).toMatchObject({ body: { name: 'n', payload: null, ttl: 2 } })
    expect(build('query', 'ping', '--to=a,b')).toMatchObject({ body: { to: ['a', 'b'] } })
    expect(build('events', '--rounds')).toMatchObject({ kind: 'stream', path: '/events?rounds=true' })
  })

  it.each<[ControlCommand, readonly string[], string]>([
    ['get', [], '"get": expected KEY'],
    ['set', ['k'], '"set": expected KEY VALUE'],
    ['members', ['x'], 'unexpected argument: x'],
    ['members', ['--ttl=1'], '--ttl: not supported by "members", only by "broadcast"'],
    ['broadcast', ['n', '--ttl=x'], '--ttl: "x" is not a whole number'],
    ['meta', ['x'], '"x" is not in key=value format'],
    ['set', ['k', '9007199254740993'], '9007199254740993 cannot be represented exactly as a number'],
    ['set', ['k', '{"n":1e999}'], '1e999 cannot be represented exactly'],
    ['meta', ['build=-9007199254740993'], '-9007199254740993 cannot be represented exactly'],
  ])('rejects %s %j', (command, args, message) => {
    expect(() => build(command, ...args)).toThrow(message)
  })
})
