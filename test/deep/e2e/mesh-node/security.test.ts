import { X509Certificate } from 'node:crypto'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ConnectionOptions, connect } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { callCli } from '#support/cli.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { type MeshNode, MeshNodes } from '#support/e2e/mesh-nodes.ts'

const CERTIFICATES = fileURLToPath(new URL('../../../support/certificates/', import.meta.url))
const mesh = new MeshNodes()

afterAll(async () => {
  await mesh.stopAll()
  mesh.remove()
})

function secret(name: string, text: string): readonly string[] {
  const file = join(mesh.folder, name)
  writeFileSync(file, `${text}\n`)
  return [`--secret-file=${file}`]
}

function certificates(name: string, authority = 'authority'): readonly string[] {
  const file = (kind: string) => join(CERTIFICATES, kind)
  return [
    `--tls-key=${file(`${name}-key.pem`)}`,
    `--tls-cert=${file(`${name}.pem`)}`,
    `--tls-ca=${file(`${authority}.pem`)}`,
  ]
}

async function rejection(seed: MeshNode, ...more: readonly string[]): Promise<string> {
  const args = [
    'node',
    '-name=stranger',
    `-nodeAddr=localhost:${await freePorts(1)}`,
    `-routes=${seed.address}`,
    ...more,
  ]
  const { status, stderr, stdout } = await mesh.run(args).finished
  expect({ status, stdout }).toEqual({ status: 1, stdout: '' })
  return stderr
}

/** Attempts a TLS handshake as an outside client and returns the outcome. */
function tryHandshake(port: number, options: ConnectionOptions): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1', checkServerIdentity: () => undefined, ...options })
    socket.once('error', (error) => resolve(error.message)).once('close', () => resolve('closed'))
    socket.resume()
  })
}

async function waitForLog(node: MeshNode, text: string): Promise<void> {
  await eventually(`${node.name} says "${text}"`, () => node.written().stderr.includes(text))
}

describe('a node without a secret or certificates', () => {
  it('[NODE-21] warns once that it is exposed, and names the flags that secure it', async () => {
    const port = await freePorts(1)
    const address = `localhost:${port}`
    const open = ['-clusterNetwork=PUBLIC', `--advertise=203.0.113.7:${port}`]
    const args = ['node', '-mode=seed', '-name=open', `-nodeAddr=${address}`, ...open]
    const node = await mesh.start('open', address, args)
    expect(node.written().stderr.match(/warning: .*--tls-key.*--secret-file/g)).toHaveLength(1)
  })
})

/** Starts a seed, and a node that joins it. */
async function startPair(seedFlags: readonly string[], nodeFlags: readonly string[]): Promise<MeshNode> {
  const seed = await mesh.seed('seed', await freePorts(1), ...seedFlags)
  await mesh.node('node', await freePorts(1), seed.address, ...nodeFlags)
  await seed.waitForMember('node', 'alive')
  return seed
}

const memberNames = async (node: MeshNode) => (await node.members()).map(({ name }) => name)

describe('a cluster with a secret', () => {
  const right = secret('right', 'a secret of the whole cluster')
  const wrong = secret('wrong', 'another secret altogether')
  let seed: MeshNode

  beforeAll(async () => {
    seed = await startPair(right, right)
  })

  it('[TLS-1] rejects plaintext, certificates and other clusters, and reports the reason', async () => {
    const attempts = { tls_failed: certificates('one'), wrong_cluster: [...right, '--cluster=other'] }
    for (const [reason, flags] of Object.entries(attempts)) {
      expect(await seed.cli('members', ...flags)).toMatchObject({ status: 1, stdout: '' })
      await waitForLog(seed, `rejected a connection: ${reason}`)
    }

    // A node reports only one rejection for each address in a turn of its event loop. The stranger keeps retrying from
    // the same address as the commands, so it starts last.
    const stranger = await mesh.node('stranger', await freePorts(1), seed.address)
    await waitForLog(seed, 'rejected a connection: not_tls')
    await waitForLog(stranger, 'no seed node has responded yet')
    stranger.signal('SIGKILL')
    expect((await stranger.finished).stdout).toBe('')
    expect(await memberNames(seed)).toEqual(['node', 'seed'])
  })

  it('[TLS-1] rejects a node with the wrong secret, which exits with status 1', async () => {
    expect(await rejection(seed, ...wrong)).toContain('uses a different cluster secret')
    expect(await memberNames(seed)).toEqual(['node', 'seed'])
  })

  it('[CTL-1] requires the secret even for local commands, and names the missing flag', async () => {
    expect(await seed.cli('set', 'key', '1', ...right)).toMatchObject({ status: 0 })
    expect(await seed.cli('get', 'key', ...right)).toMatchObject({ status: 0, stdout: '1\n' })
    for (const args of [['get', 'key'], ['set', 'key', '2'], ['leave'], ['watch']]) {
      const without = await callCli([...args, `--addr=${seed.address}`])
      expect(without).toMatchObject({ status: 1, stdout: '' })
      expect(without.stderr).toContain('this node requires a secret; pass --secret-file FILE')
    }
    const stderr = expect.stringContaining('uses a different cluster secret')
    expect(await seed.cli('get', 'key', ...wrong)).toMatchObject({ status: 1, stdout: '', stderr })
  })
})

describe('a cluster with certificates', () => {
  let seed: MeshNode

  beforeAll(async () => {
    seed = await startPair(certificates('one'), certificates('two'))
  })

  it('[TLS-1] accepts certificates from its CA, and rejects other CAs', async () => {
    expect((await seed.cli('members', '--lines', ...certificates('two'))).stdout).toContain('Member: node')
    // This client trusts the cluster's CA, but the cluster does not trust the client.
    expect(await seed.cli('members', ...certificates('foreign'))).toMatchObject({ status: 1, stdout: '' })
    await waitForLog(seed, 'rejected a connection: foreign_certificate')

    const distrustful = certificates('foreign', 'other-authority')
    expect(await rejection(seed, ...distrustful)).toContain("rejected this node's certificate")
    expect(await memberNames(seed)).toEqual(['node', 'seed'])
  })

  it('[TLS-1] rejects a client without a certificate and reports the reason', async () => {
    const ca = readFileSync(join(CERTIFICATES, 'authority.pem'))
    const port = Number(seed.address.split(':')[1])
    expect(await tryHandshake(port, { ca })).toMatch(/certificate required|closed|ECONNRESET/i)
    await waitForLog(seed, 'rejected a connection: no_certificate')
  })
})

describe('a node whose certificates change', () => {
  it('[TLS-2] reloads certificates on SIGHUP for new links, and ignores invalid files', async () => {
    const port = await freePorts(2)
    const local = (kind: string) => join(mesh.folder, `own-${kind}.pem`)
    const install = (name: string, authority: string) => {
      copyFileSync(join(CERTIFICATES, `${name}.pem`), local('cert'))
      copyFileSync(join(CERTIFICATES, `${name}-key.pem`), local('key'))
      copyFileSync(join(CERTIFICATES, `${authority}.pem`), local('ca'))
    }
    install('one', 'authority')
    const flags = [`--tls-key=${local('key')}`, `--tls-cert=${local('cert')}`, `--tls-ca=${local('ca')}`]
    const seed = await mesh.seed('seed', port, ...flags)
    expect(await servedCertificate(port, 'two')).toBe(fingerprint('one'))
    writeFileSync(local('cert'), 'not a certificate')
    seed.signal('SIGHUP')
    await waitForLog(seed, 'cannot reload the TLS files')
    expect(await servedCertificate(port, 'two')).toBe(fingerprint('one'))
    expect((await seed.cli('status', ...certificates('two'))).status).toBe(0)

    install('foreign', 'other-authority')
    seed.signal('SIGHUP')
    await waitForLog(seed, 'reloaded the TLS files')
    expect(await servedCertificate(port, 'two')).toBe(fingerprint('foreign'))
    const moved = certificates('foreign', 'other-authority')
    const node = await mesh.node('node', port + 1, seed.address, ...moved)
    await node.waitForMember('seed', 'alive')
    expect((await seed.cli('status', ...certificates('two'))).status).toBe(1)
  })
})

/** Connects with the named client certificate and returns the certificate that the server presents. */
function servedCertificate(port: number, name: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const [cert, key] = [`${name}.pem`, `${name}-key.pem`].map((file) =>
      readFileSync(join(CERTIFICATES, file)),
    )
    const clientCertificate = { ...(cert && { cert }), ...(key && { key }) }
    const socket = connect(
      { port, host: '127.0.0.1', rejectUnauthorized: false, ...clientCertificate },
      () => {
        resolve(socket.getPeerX509Certificate()?.fingerprint256 ?? '')
        socket.destroy()
      },
    )
    socket.once('error', reject)
  })
}

function fingerprint(name: string): string {
  return new X509Certificate(readFileSync(join(CERTIFICATES, `${name}.pem`))).fingerprint256
}
