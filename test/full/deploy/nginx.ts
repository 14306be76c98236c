import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request, type RequestOptions } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import tls from 'node:tls'
import { DUEL } from '#support/conformance/cluster.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'

const CONFIG = readFileSync(join(import.meta.dirname, '../../../deploy/nginx.conf'), 'utf8')

/** The defaults of these directives are folders that only root can write. */
const LOCAL_FILES = [
  'access_log off;',
  ...['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`),
].join('\n')

export const GAME_PAGE = '<title>My game</title>'

/** Starts main, eu and us behind `deploy/nginx.conf`, with only its ports and file paths changed. */
export async function startBehindNginx() {
  await using cleanup = new AsyncDisposableStack()
  const port = await freePorts(2)
  const url = `https://127.0.0.1:${port}`

  const cluster = cleanup.use(
    new InProcessCluster({
      PLAYER_KEY: 'a-secret-of-32-characters-or-more',
      GUESTS: 'true',
      TRUST_PROXY: '1',
      ALLOWED_HOSTS: 'game.example',
      MATCH_QUEUES: { duel: DUEL },
    }),
  )
  const main = await cluster.addServer()
  const eu = await cluster.addRegion(main, 'eu', { PLAYER_URL: `${url}/eu` })
  const us = await cluster.addRegion(main, 'us', { PLAYER_URL: `${url}/us` })

  const { folder } = cluster
  const config = CONFIG.replace('http {', `http {\nlog_not_found off;\n${LOCAL_FILES}`)
    .replace('listen 443', `listen 127.0.0.1:${port}`)
    .replace('listen 80', `listen 127.0.0.1:${port + 1}`)
    .replace(':8080', `:${main.port}`)
    .replace(':8081', `:${eu.port}`)
    .replace(':8082', `:${us.port}`)
    .replaceAll('/etc/letsencrypt/live/game.example', folder)
    .replace('/srv/game', folder)
  writeFileSync(join(folder, 'nginx.conf'), config)
  writeFileSync(join(folder, 'mime.types'), 'types { text/html html; }')
  mkdirSync(join(folder, 'dist'))
  writeFileSync(join(folder, 'dist/index.html'), GAME_PAGE)

  const trusted = tls.getCACertificates()
  tls.setDefaultCACertificates([createCertificate(folder)])
  cleanup.defer(() => tls.setDefaultCACertificates(trusted))

  // A single process has one limit on connections, whatever the number of cores.
  const globals = 'daemon off; master_process off; pid nginx.pid;'
  const nginx = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr', '-g', globals], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const exited = once(nginx, 'exit')
  cleanup.defer(async () => {
    nginx.kill('SIGKILL')
    await exited
  })

  /** Unlike `fetch`, this sends the path and the Host header unchanged. */
  async function send(path: string, options: RequestOptions = {}) {
    const sent = request(url, { path, servername: 'game.example', ...options }).end()
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    return { status: response.statusCode, body: await text(response) }
  }
  await eventually('nginx responds', () => send('/'))

  return Object.assign(cleanup.move(), { cluster, main, url, send })
}

function createCertificate(folder: string): string {
  const args = [
    ...'req -x509 -newkey rsa:2048 -nodes -keyout privkey.pem -out fullchain.pem'.split(' '),
    ...'-subj /CN=game.example -addext subjectAltName=DNS:game.example,IP:127.0.0.1'.split(' '),
  ]
  execFileSync('openssl', args, { cwd: folder, stdio: 'ignore' })
  return readFileSync(join(folder, 'fullchain.pem'), 'utf8')
}
