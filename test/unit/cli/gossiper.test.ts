import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { commandHelp, readCommandLine } from '#src/cli/flags.ts'
import { GOSSIPER } from '#src/cli/gossiper.ts'
import { exposureWarning, gossiperConfig } from '#src/gossiper/config.ts'

const DEFAULTS = {
  id: 'node1',
  host: 'localhost',
  port: 8081,
  peers: [],
  intervalMs: 2000,
  fanout: 1,
  delta: false,
  conflicts: 'lww',
  maxDriftMs: 60_000,
  hostNames: [],
  logLevel: 'info',
}

const read = (...argv: string[]) => gossiperConfig(readCommandLine(GOSSIPER, argv).flags)

describe('gamemesh gossiper', () => {
  it('has a default for every setting', () => {
    expect(read()).toEqual(DEFAULTS)
  })

  it.each([
    [['--id=x', '--addr=0.0.0.0:8080', '--peers=10.0.0.2:8080,10.0.0.3:8080']],
    [['--id', 'x', '--addr', '0.0.0.0:8080', '--peers', '10.0.0.2:8080,10.0.0.3:8080']],
    [['-id', 'x', '-addr=0.0.0.0:8080', '-peers', '10.0.0.2:8080, 10.0.0.3:8080,']],
  ])('parses %j', (args) => {
    const peers = ['10.0.0.2:8080', '10.0.0.3:8080']
    expect(read(...args)).toEqual({ ...DEFAULTS, id: 'x', host: '0.0.0.0', port: 8080, peers })
  })

  it.each<[string[], object]>([
    [['--peers='], { peers: [] }],
    [['--peers', ''], { peers: [] }],
    [['--peers=localhost:8081,localhost:8082,localhost:8082'], { peers: ['localhost:8082'] }],
    [['--addr=:9000'], { host: '', port: 9000 }],
    [['--addr=[::1]:9000'], { host: '::1', port: 9000 }],
    [['--gossip-interval=500ms', '--fanout=2'], { intervalMs: 500, fanout: 2 }],
    [['--gossip-interval', '1m30s'], { intervalMs: 90_000 }],
    [['--delta'], { delta: true }],
    [['--delta=false'], { delta: false }],
    [['--delta', '--addr=:1', '--advertise=here:1'], { delta: true, host: '', port: 1, advertise: 'here:1' }],
    [['--conflicts=siblings'], { conflicts: 'siblings' }],
    [['--data-dir=/tmp/x'], { dataDir: '/tmp/x' }],
    [['--tls-cert=c', '--tls-key=k', '--tls-ca=a'], { tls: { certFile: 'c', keyFile: 'k', caFile: 'a' } }],
    [['--token=abc'], { token: 'abc' }],
    [['--hosts=game.example, other.example'], { hostNames: ['game.example', 'other.example'] }],
    [['--id=a', '--id=b'], { id: 'b' }],
  ])('accepts %j', (args, changed) => {
    expect(read(...args)).toEqual({ ...DEFAULTS, ...changed })
  })

  it('reads the token from a file', () => {
    const folder = mkdtempSync(join(tmpdir(), 'gossiper-token-'))
    writeFileSync(join(folder, 'token'), 's3cret\n')
    expect(read('--token-file', join(folder, 'token'))).toMatchObject({ token: 's3cret' })
    rmSync(folder, { recursive: true })
  })

  it.each([
    [['--addr=8081'], '--addr'],
    [['--addr=localhost:99999'], 'the maximum is 65535'],
    [['--peers=nonsense'], '--peers'],
    [['--peers=localhost:0'], 'has port 0'],
    [['--gossip-interval=2'], 'a duration such as 500ms or 2s'],
    [['--gossip-interval=0s'], 'a duration'],
    [['--fanout=0'], 'not a whole number from 1'],
    [['--conflicts=none'], 'not one of lww, siblings'],
    [['--delta', '--addr=0.0.0.0:8080'], '--advertise'],
    [['--delta=maybe'], 'neither true nor false'],
    [['--tls-cert=c'], '--tls-key'],
    [['--token=a', '--token-file=b'], 'not both'],
    [['--token='], '--token: requires a value'],
    [['--token=a b'], 'printable ASCII'],
    [['--id='], '--id'],
    [['--id'], '--id: requires a value'],
    [['--nonsense'], '--nonsense: unknown flag'],
    [['---id=x'], 'unexpected argument: ---id=x'],
    [['now'], 'unexpected argument: now'],
  ])('rejects %j: %s', (args, message) => {
    expect(() => read(...args)).toThrow(message)
  })

  it('lists its flags and their defaults in the help', () => {
    expect(commandHelp(GOSSIPER)).toContain('--gossip-interval TIME')
    expect(commandHelp(GOSSIPER)).toContain('such as 500ms (default: 2s)')
  })
})

describe("the gossiper's exposure warning", () => {
  const tls = ['--tls-cert=c', '--tls-key=k']
  it.each<[string[], RegExp | undefined]>([
    [[], undefined],
    [['--addr=:1'], /change scores; use --token-file/],
    [['--addr=:1', ...tls, '--tls-ca=a'], /change scores; use --token-file/],
    [['--addr=10.0.0.1:1', '--token=t'], /unencrypted.* use --tls-cert and --tls-key/],
    [['--addr=:1', '--token=t', ...tls], undefined],
  ])('[NODE-21] describes the risk of running with the flags %j', (args, exposure) => {
    expect(exposureWarning(read(...args))).toEqual(exposure && expect.stringMatching(exposure))
  })
})
