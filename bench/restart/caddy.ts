import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../test/support/eventually.ts'
import { Device } from './device.ts'

const CADDYFILE = join(import.meta.dirname, '../../template/Caddyfile')
/**
 * Keeps Caddy from using other ports and from changing the machine's trust store. A Caddyfile can have only one block
 * of global options, so these lines replace the start of its `servers` option.
 */
const GLOBAL_OPTIONS = `admin off
  auto_https disable_redirects
  default_bind 127.0.0.1
  skip_install_trust
  servers {
    protocols h1 h2`

/** Serves a generated project's Caddyfile at `url`, and returns the process. It ends when this process does. */
export async function startCaddy(folder: string, url: string, serverPort: number) {
  const site = readFileSync(CADDYFILE, 'utf8').replace('game:8080', `127.0.0.1:${serverPort}`)
  writeFileSync(join(folder, 'Caddyfile'), site.replace('servers {', GLOBAL_OPTIONS))

  const caddy = spawn('setpriv', ['--pdeathsig', 'KILL', 'caddy', 'run'], {
    cwd: folder,
    env: { PATH: process.env['PATH'], HOME: folder, DOMAIN: url },
    stdio: 'ignore',
  })
  await once(caddy, 'spawn')

  const device = new Device(0, true)
  await eventually('Caddy has a certificate', () => caddy.exitCode !== null || device.fetch(url, {}))
  if (caddy.exitCode !== null) throw new Error(`Caddy exited with status ${caddy.exitCode}`)
  return caddy
}
