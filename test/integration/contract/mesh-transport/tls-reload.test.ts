import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from '@jest/globals'
import { type MutualTlsFiles, mutualTlsLayer } from '#src/mesh/transport/tls-mutual.ts'
import { TcpNodes } from './tcp-nodes.ts'
import { certificateFiles } from './tcp-world.ts'

const nodes = new TcpNodes()
const folder = mkdtempSync(join(tmpdir(), 'gamemesh-tls-'))
const files: MutualTlsFiles = {
  keyFile: join(folder, 'key.pem'),
  certFile: join(folder, 'cert.pem'),
  caFile: join(folder, 'ca.pem'),
}

function install(from: MutualTlsFiles): void {
  copyFileSync(from.keyFile, files.keyFile)
  copyFileSync(from.certFile, files.certFile)
  copyFileSync(from.caFile, files.caFile)
}

describe('reloading mutual TLS files', () => {
  afterEach(async () => {
    await nodes.close()
    rmSync(folder, { recursive: true })
  })

  it('[TLS-2] keeps open links and uses the new CA for new links', async () => {
    install(certificateFiles('one'))
    const layer = await mutualTlsLayer(files)
    const node = await nodes.open({ layer })
    const old = await nodes.open({ layer: await mutualTlsLayer(certificateFiles('two')) })
    old.send(node, 'before')
    await node.waitFor('before')

    writeFileSync(files.certFile, 'no certificate')
    expect(await layer.reload()).toMatchObject({
      ok: false,
      reason: expect.stringContaining('cert.pem cannot be used as the certificate'),
    })
    const sameAuthority = await nodes.open({ layer: await mutualTlsLayer(certificateFiles('two')) })
    sameAuthority.send(node, 'still the old files')
    await node.waitFor('still the old files')

    install(certificateFiles('foreign', 'other-authority'))
    expect(await layer.reload()).toEqual({ ok: true })
    const moved = await nodes.open({
      layer: await mutualTlsLayer(certificateFiles('foreign', 'other-authority')),
    })
    moved.send(node, 'new authority')
    old.send(node, 'open link')
    await node.waitFor('new authority', 'open link')
    const late = await nodes.open({ layer: await mutualTlsLayer(certificateFiles('two')) })
    late.send(node, 'old authority')
    await late.until(() => late.unreachable.length > 0)
    expect(late.reasons).toEqual(['foreign_certificate'])
    node.send(moved, 'dialled')
    await moved.waitFor('dialled')
  })
})
