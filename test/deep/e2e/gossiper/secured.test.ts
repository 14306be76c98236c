import { execFile } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { GossiperNodes, clusterOf } from '#support/e2e/gossiper-nodes.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'

const CERTIFICATES = fileURLToPath(new URL('../../../support/certificates/', import.meta.url))
const at = (name: string) => `${CERTIFICATES}${name}.pem`
const tls = (name: string, authority = 'authority') => [
  `--tls-cert=${at(name)}`,
  `--tls-key=${at(`${name}-key`)}`,
  `--tls-ca=${at(authority)}`,
]
const TOKEN = 'authorization: Bearer s3cret'

/** Runs curl and returns the HTTP status and body. The status is 0 if the connection failed. */
async function curl(...args: string[]): Promise<{ readonly status: number; readonly body: string }> {
  // The certificates are issued for the node names, so map those names to localhost.
  const names = ['--connect-to', 'one::localhost:', '--connect-to', 'two::localhost:']
  const curlArgs = ['-s', '-w', '\n%{http_code}', '--cacert', at('authority'), ...names, ...args]
  const { stdout } = await promisify(execFile)('curl', curlArgs).catch((error: { stdout: string }) => error)
  const cut = stdout.lastIndexOf('\n')
  return { status: Number(stdout.slice(cut + 1)), body: stdout.slice(0, cut) }
}

let nodes: GossiperNodes
beforeEach(() => {
  nodes = new GossiperNodes()
})
afterEach(() => nodes.stopAll())

async function startPair(extra: readonly string[]) {
  const pair = await clusterOf(2, ['--gossip-interval=100ms', '--token=s3cret', ...extra])
  for (const [index, { args }] of pair.entries())
    await nodes.open([...args, ...tls(index === 0 ? 'one' : 'two')])
  const [one = '', two = ''] = pair.map(({ port }, index) => `https://${index === 0 ? 'one' : 'two'}:${port}`)
  return { one, two }
}

describe('gossipers with TLS and a token', () => {
  it.each([[[]], [['--delta']]])(
    '[GSP-9] gossip with each other and reject nodes without a certificate or token (%j)',
    async (extra) => {
      const { one, two } = await startPair(extra)
      expect(await curl(`${one}/update?playerId=a&score=1`)).toMatchObject({ status: 401 })
      expect(await curl('-H', TOKEN, `${one}/update?playerId=a&score=1`)).toMatchObject({ status: 200 })
      await eventually('it has reached the other', async () =>
        (await curl('-H', TOKEN, `${two}/state`)).body.includes('"score":1'),
      )

      const forged = [
        '-H',
        'content-type: application/json',
        '-d',
        '{"b":{"score":9,"timestamp":9}}',
        `${one}/gossip`,
      ]
      const certificateArgs = (name: string) => ['--cert', at(name), '--key', at(`${name}-key`)]
      expect(await curl(...forged, '-H', TOKEN)).toMatchObject({ status: 403 })
      expect(await curl(...forged, '-H', TOKEN, ...certificateArgs('foreign'))).toMatchObject({ status: 403 })
      expect(await curl(...forged, ...certificateArgs('two'))).toMatchObject({ status: 401 })
      expect((await curl(one.replace('https', 'http'))).status).not.toBe(200)
      expect((await curl('-H', TOKEN, `${one}/state`)).body).not.toContain('"b"')
      expect(await curl(...forged, '-H', TOKEN, ...certificateArgs('two'))).toMatchObject({ status: 200 })
    },
  )

  it('[GSP-9] report an invalid certificate in one line', async () => {
    const args = ['--addr=localhost:0', `--tls-cert=${at('one')}`, `--tls-key=${at('two-key')}`]
    const { status, stderr } = await nodes.run(args).finished
    expect(status).toBe(1)
    expect(stderr).toMatch(/^gamemesh: .*one\.pem.*two-key\.pem cannot be used for TLS: .*\n$/)
  })

  it('[GSP-9] fail to start with an empty CA file instead of trusting the system CAs', async () => {
    const empty = join(nodes.folder, 'empty.pem')
    writeFileSync(empty, '')
    const args = ['--addr=localhost:0', `--tls-cert=${at('one')}`, `--tls-key=${at('one-key')}`]
    const { status, stderr } = await nodes.run([...args, `--tls-ca=${empty}`]).finished
    expect(status).toBe(1)
    expect(stderr).toMatch(/^gamemesh: --tls-ca .*empty\.pem contains no valid certificate: .*\n$/)
  })
})

/** Returns the certificate that the server presents to a new connection. */
function servedCertificate(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1', rejectUnauthorized: false }, () => {
      resolve(socket.getPeerX509Certificate()?.fingerprint256 ?? '')
      socket.destroy()
    })
    socket.once('error', reject)
  })
}

const fingerprint = (name: string) => new X509Certificate(readFileSync(at(name))).fingerprint256

describe('gossipers whose certificates change', () => {
  const place = (file: string) => join(nodes.folder, `${file}.pem`)
  const install = (name: string, authority: string) => {
    copyFileSync(at(name), place('cert'))
    copyFileSync(at(`${name}-key`), place('key'))
    copyFileSync(at(authority), place('ca'))
  }

  it.each([[[]], [['--delta']]])(
    '[TLS-2] reload the certificates on SIGHUP for new connections, and ignore invalid files (%j)',
    async (extra) => {
      const port = await freePorts(2)
      const peer = `localhost:${port + 1}`
      const common = ['--gossip-interval=100ms', ...extra]
      // The peer already has the new CA and calls nobody, so gossip needs the node's new client certificate.
      await nodes.open(['--id=peer', `--addr=${peer}`, ...common, ...tls('foreign', 'other-authority')])
      install('one', 'authority')
      const files = [`--tls-cert=${place('cert')}`, `--tls-key=${place('key')}`, `--tls-ca=${place('ca')}`]
      const node = nodes.run([`--addr=localhost:${port}`, `--peers=${peer}`, ...common, ...files])
      const waitForLog = (text: string) =>
        eventually(`it logs ${text}`, () => node.written().stdout.includes(text))
      await waitForLog('serving')
      expect(await servedCertificate(port)).toBe(fingerprint('one'))

      writeFileSync(place('cert'), 'no certificate')
      node.signal('SIGHUP')
      await waitForLog('could not reload the TLS files')
      expect(await servedCertificate(port)).toBe(fingerprint('one'))

      install('foreign', 'other-authority')
      node.signal('SIGHUP')
      await waitForLog('reloaded the TLS files')
      expect(await servedCertificate(port)).toBe(fingerprint('foreign'))
      expect(await curl('-k', `https://localhost:${port}/update?playerId=new&score=1`)).toMatchObject({
        status: 200,
      })
      await eventually('the peer has the player', async () =>
        (await curl('-k', `https://${peer}/state`)).body.includes('"new"'),
      )
    },
  )
})

describe('an unauthorized gossiper', () => {
  const caller = (port: number, flags: readonly string[]) => {
    const scheme = flags.some((flag) => flag.startsWith('--tls-cert')) ? 'https' : 'http'
    const token = flags.flatMap((flag) => /^--token=(.*)$/.exec(flag)?.[1] ?? [])
    const headers = token.flatMap((text) => ['-H', `authorization: Bearer ${text}`])
    return (path: string) => curl('-k', ...headers, `${scheme}://localhost:${port}${path}`)
  }

  it.each<[string, readonly string[]]>([
    ['plain text', ['--token=s3cret']],
    ['no authority in common', ['--token=s3cret', ...tls('foreign', 'other-authority')]],
    ['a certificate from another CA', ['--token=s3cret', ...tls('foreign')]],
    ['another token', ['--token=wrong', ...tls('two')]],
  ])('[GSP-9] can neither send nor receive players: %s', async (_what, flags) => {
    const [inside, outside] = await clusterOf(2, ['--gossip-interval=100ms'])
    if (!inside || !outside) throw new Error('two nodes')
    const clusterFlags = ['--token=s3cret', ...tls('one')]
    const running = [
      await nodes.open([...inside.args, ...clusterFlags]),
      await nodes.open([...outside.args, ...flags]),
    ]
    const [member, stranger] = [caller(inside.port, clusterFlags), caller(outside.port, flags)]
    expect(await member('/update?playerId=ours&score=1')).toMatchObject({ status: 200 })
    expect(await stranger('/update?playerId=theirs&score=1')).toMatchObject({ status: 200 })
    for (const node of running) {
      const failed = () => node.lines.filter((line) => line.includes('gossip with a peer failed')).length
      const before = failed()
      await eventually('gossip fails', () => failed() > before + 2)
    }
    expect((await member('/state')).body).toMatch(/^{"ours":{[^{}]*}}$/)
    expect((await stranger('/state')).body).toMatch(/^{"theirs":{[^{}]*}}$/)
  })
})
