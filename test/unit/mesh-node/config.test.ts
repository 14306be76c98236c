import { describe, expect, it } from '@jest/globals'
import { commandHelp, parseRawFlags } from '#src/cli/flags.ts'
import { NODE, isPubliclyExposed } from '#src/cli/mesh/node.ts'
import type { NetworkType } from '#src/mesh/transport/addresses.ts'
import { loadNodeConfig, nodeSettings } from '#src/mesh-node/config.ts'
import { findSetting } from '#src/platform/config/settings.ts'

const SEED =
  '-mode=seed -name=test1 -clusterNetwork=LOCAL -nodeAddr=localhost:8081 -routes=localhost:8081'.split(' ')

type Variables = Readonly<Record<string, string>>

function load(words: readonly string[], variables: Variables = {}, file?: string) {
  return loadNodeConfig(parseRawFlags(NODE, words), variables, (path) => {
    if (file === undefined) throw new Error(`no such file ${path}`)
    return file
  })
}

function config(...given: Parameters<typeof load>) {
  const loaded = load(...given)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.config
}

function problems(...given: Parameters<typeof load>): string[] {
  const loaded = load(...given)
  return loaded.ok ? [] : loaded.problems.map(({ source, message }) => `${source}: ${message}`)
}

describe("a node's flag parser", () => {
  it('accepts one or two dashes, with or without "="', () => {
    const seed = {
      mode: 'seed',
      name: 'test1',
      cluster: 'gamemesh',
      clusterNetwork: 'LOCAL',
      nodeAddr: 'localhost:8081',
      routes: [],
      preset: 'local',
      detector: 'swim',
      behindNat: false,
      openReads: false,
      metadata: {},
    }
    expect(config(SEED)).toEqual(seed)
    expect(config(SEED.map((word) => `-${word}`))).toEqual(seed)
    expect(config(SEED.flatMap((word) => word.split('=')))).toEqual(seed)
  })

  it('accepts camel case and kebab case, and uses the last occurrence of a flag', () => {
    const { metricsAddr, dataDir } = config([
      ...SEED,
      '--metrics-addr',
      '127.0.0.1:9100',
      '--dataDir=/one',
      '--data-dir=/two',
    ])
    expect([metricsAddr, dataDir]).toEqual(['127.0.0.1:9100', '/two'])
  })

  it('accepts a list of routes and all other settings', () => {
    const words =
      '-name=n -nodeAddr=[::1]:0 -routes=a:1,b:2, -clusterNetwork=private -advertise=10.0.0.1:7 -cluster=x ' +
      '-tlsKey=k -tlsCert=c -tlsCa=a -preset=WAN -gossipInterval=250 -fanout=8'
    expect(config(words.split(' '))).toEqual({
      mode: 'node',
      name: 'n',
      cluster: 'x',
      clusterNetwork: 'PRIVATE',
      nodeAddr: '[::1]:0',
      routes: ['a:1', 'b:2'],
      advertise: '10.0.0.1:7',
      tlsKey: 'k',
      tlsCert: 'c',
      tlsCa: 'a',
      preset: 'wan',
      gossipInterval: 250,
      fanout: 8,
      detector: 'swim',
      behindNat: false,
      openReads: false,
      metadata: {},
    })
  })

  it('reports all invalid values together', () => {
    expect(
      problems('-mode=boss -name -nodeAddr=8081 --colour red -routes=a:0 -fanout=none stray'.split(' ')),
    ).toEqual([
      '-name: requires a value: NAME',
      '--colour: unknown flag',
      'unexpected argument: stray',
      '-nodeAddr: "8081" is not a valid address; use host:port, or [host]:port for IPv6',
      '-mode: "boss" is not one of seed, node',
      '-routes: "a:0" has port 0; use the port that the node listens on',
      '-fanout: "none" is not a whole number from 1 to 64',
    ])
  })

  it('reports missing and conflicting settings', () => {
    expect(problems([])).toEqual([
      expect.stringMatching(/^-name: is missing/),
      expect.stringMatching(/^-nodeAddr: is missing/),
      expect.stringMatching(/^-routes: is missing: list a seed to join/),
    ])
    expect(problems([...SEED, '-tlsKey=k', '-secretFile=s'])).toEqual([
      expect.stringMatching(/^-tlsCert: is missing/),
      expect.stringMatching(/^-tlsCa: is missing/),
      expect.stringMatching(/^-secretFile: .* use one or the other$/),
    ])
  })
})

describe("a node's configuration file", () => {
  const FILE = [
    '\uFEFF# A node of ours',
    '',
    'name = test1          # its name',
    '  mode=seed',
    'node-addr = "localhost:8081"',
    'routes = localhost:8081, localhost:8082',
    'secretFile = "/a folder/with # in it"',
    'dataDir = /a#b',
    '',
  ].join('\r\n')

  it('can contain "key = value" lines, blank lines and comments', () => {
    expect(config(['-config=node.conf'], {}, FILE)).toMatchObject({
      name: 'test1',
      mode: 'seed',
      nodeAddr: 'localhost:8081',
      routes: ['localhost:8082'],
      secretFile: '/a folder/with # in it',
      dataDir: '/a#b',
    })
  })

  it('reports errors with the file name and line number', () => {
    const file = [
      'name = test1',
      'mode seed',
      'colour = red',
      'name = test2',
      'nodeAddr =',
      'fanout = 0',
      'dataDir = "/a" b',
      'mode = seed',
    ]
    expect(problems(['-config', 'node.conf'], {}, file.join('\n'))).toEqual([
      'node.conf:2: "mode seed" is neither "key = value" nor a comment',
      expect.stringMatching(
        /^node\.conf:3: "colour" is not a known setting; valid settings are name, nodeAddr, /,
      ),
      'node.conf:4: name is already set on line 1',
      'node.conf:5: nodeAddr has no value',
      expect.stringMatching(/^node\.conf:7: .* is neither/),
      'node.conf:6: "0" is not a whole number from 1 to 64',
    ])
  })

  it('causes an error if it cannot be read', () => {
    expect(problems([...SEED, '-config=gone.conf'])).toEqual([
      'gone.conf: cannot be read: no such file gone.conf',
    ])
  })

  it('[CONF-4] is overridden by environment variables, which are overridden by flags', () => {
    const file = 'name = from-file\ncluster = from-file\nmode = seed\nnodeAddr = f:1\nfanout = nonsense'
    const variables = {
      GAMEMESH_CLUSTER: 'from-env',
      GAMEMESH_NODE_ADDR: ' e:1 ',
      GAMEMESH_FANOUT: '3',
      GAMEMESH_MODE: '',
    }
    const loaded = config(['-nodeAddr=flag:1'], { ...variables, GAMEMESH_CONFIG: 'node.conf' }, file)
    expect(loaded).toMatchObject({
      name: 'from-file',
      cluster: 'from-env',
      nodeAddr: 'flag:1',
      mode: 'seed',
      fanout: 3,
    })
    expect(problems(SEED, { GAMEMESH_FANOUT: 'many' })).toEqual([
      'GAMEMESH_FANOUT: "many" is not a whole number from 1 to 64',
    ])
  })

  it('[CONF-4] accepts every flag as a setting with the same name', () => {
    const file = [
      'mode = seed',
      'name = n',
      'node-addr = a:1',
      'tls-key = k',
      'tlsCert = c',
      'tls-ca = a',
      'detector = phi',
      'behind-nat = true',
      'open-reads = true',
      'meta = zone=eu',
      'meta = ports=[1, 2]',
    ]
    expect(config(['-config=node.conf'], {}, file.join('\n'))).toMatchObject({
      tlsKey: 'k',
      tlsCert: 'c',
      tlsCa: 'a',
      detector: 'phi',
      behindNat: true,
      openReads: true,
      metadata: { zone: 'eu', ports: [1, 2] },
    })
    const flags = ['-config=node.conf', '--behind-nat=false', '--meta=zone=us', '--meta=ready=true']
    expect(config(flags, { GAMEMESH_TLS_KEY: 'e', GAMEMESH_TLS_CA: 'f' }, file.join('\n'))).toMatchObject({
      tlsKey: 'e',
      tlsCert: 'c',
      tlsCa: 'f',
      behindNat: false,
      metadata: { zone: 'us', ready: true },
    })
    expect(problems([...SEED, '--config=node.conf'], {}, 'open-reads = maybe\nmeta = zone')).toEqual([
      'node.conf:2: "zone" is not in key=value format',
      'node.conf:1: "maybe" is neither true nor false',
    ])
  })

  it("[CONF-4] has the same settings as the command's help", () => {
    const settings = new Set(Object.keys(nodeSettings))
    const helped = [...commandHelp(NODE).matchAll(/^ {2}--([\w-]+)/gm)].map(([, flag = '']) => flag)
    const named = (names: readonly string[]) => new Set(names.map((name) => findSetting(nodeSettings, name)))
    expect(named(helped.filter((name) => name !== 'config'))).toEqual(settings)
  })
})

describe("a node's configuration", () => {
  it("excludes the node's own address from the routes", () => {
    expect(config([...SEED, '-routes=localhost:8081,localhost:8082']).routes).toEqual(['localhost:8082'])
  })

  it('parses metadata as JSON or as a string', () => {
    const words = [
      ...SEED,
      '--detector=PHI',
      '--open-reads',
      '--behind-nat',
      '--meta=zones=eu,us',
      '--meta',
      'ready=true',
    ]
    expect(config(words)).toMatchObject({
      detector: 'phi',
      openReads: true,
      behindNat: true,
      metadata: { zones: 'eu,us', ready: true },
    })
  })

  it.each<[boolean, NetworkType, string]>([
    [true, 'PUBLIC', '127.0.0.1:1'],
    [true, 'DYNAMIC', '10.0.0.1:1'],
    [true, 'LOCAL', '0.0.0.0:1'],
    [false, 'DYNAMIC', 'localhost:1'],
    [false, 'LOCAL', '127.0.0.1:1'],
    [false, 'PRIVATE', '10.0.0.1:1'],
  ])(
    '[NODE-21] reports whether the node is exposed: %s with %s at %s',
    async (isOpen, clusterNetwork, nodeAddr) => {
      expect(await isPubliclyExposed({ clusterNetwork, nodeAddr })).toBe(isOpen)
    },
  )
})
