import { spawnSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseEnv } from 'node:util'
import { expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { connect, loginAsGuest, type TokenSource } from '#src/client/index.ts'
import { InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import { followGuide } from '#support/guide-project.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'
import { startProject, untilExited } from '#support/vite-project.ts'

const GUIDE = 'docs/build/sessions.md'
const UNAUTHORIZED = { code: 'unauthorized' }

const SUPABASE = {
  name: 'Supabase',
  path: '/auth/v1/.well-known/jwks.json',
  keys: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  claims: (project: string) => ({ iss: `https://${project}.supabase.co/auth/v1`, aud: 'authenticated' }),
}
const FIREBASE = {
  name: 'Firebase',
  path: '/service_accounts/v1/jwk/securetoken@system.gserviceaccount.com',
  keys: generateKeyPairSync('rsa', { modulusLength: 2048 }),
  claims: (project: string) => ({ iss: `https://securetoken.google.com/${project}`, aud: project }),
}

/** Publishes a key as the service does, and returns the guide's settings with only the key's host replaced. */
async function startStandIn({ name, path, keys, claims }: typeof SUPABASE | typeof FIREBASE) {
  const jwks = JSON.stringify({ keys: [{ ...keys.publicKey.export({ format: 'jwk' }), kid: 'one' }] })
  const server = createServer(({ url }, response) => response.writeHead(url === path ? 200 : 404).end(jwks))
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const [block = ''] = new RegExp(`^# ${name}\n[^\`]+`, 'm').exec(readProjectFile(GUIDE)) ?? []
  const envFile = block.replace(
    /https:\/\/[^/]+/,
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  )
  const key = keys.privateKey.export({ type: 'pkcs8', format: 'pem' })
  const sign = createSigner({ key, kid: 'one', expiresIn: '1h' })

  return Object.assign(server, {
    envFile,
    env: parseEnv(envFile) as Record<string, string>,
    logIn: (project = 'PROJECT') => ({ userId: 'ann', token: sign({ ...claims(project), sub: 'ann' }) }),
  })
}

async function startSession(url: string, { userId, token }: { userId: string; token: TokenSource }) {
  const client = await connect(url, { token })
  const session = await client.start(userId)
  await session.exit()
}

interface LoginService {
  signToken(userId: string): string
  upgradeGuest(guestToken: string): Promise<{ userId: string; token: string }>
}

/** Returns the guide's settings for a shared secret. */
function sharedSecretEnv() {
  const [block = ''] = /^# Shared secret\n[^`]+/m.exec(readProjectFile(GUIDE)) ?? []
  return parseEnv(block.replace('…', 'a-secret-of-32-characters-or-more')) as { PLAYER_KEY: string }
}

/** Runs the guide's code for a login service, with stand-ins for the parts that a studio writes itself. */
async function loadLoginService(folder: string): Promise<LoginService> {
  const blocks = readProjectFile(GUIDE).matchAll(/^```ts\n(import [^\n]*'fast-jwt'.*?)^```/gms)
  const standIns = `const process = { env: ${JSON.stringify(sharedSecretEnv())} }
    const guestIds = new Set()
    const accounts = {
      insert({ guestId }) {
        if (guestIds.has(guestId)) throw new Error('duplicate guestId')
        guestIds.add(guestId)
      },
    }
    function moveProgress() {}`
  const file = join(folder, 'login-service.mts')
  writeFileSync(file, [standIns, ...blocks.map(([, code]) => code)].join('\n'))
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'), 'junction')
  return import(pathToFileURL(file).href)
}

it("[DOC-2171] the guide's shared secret logs in players, but not with tokens that have another purpose", async () => {
  const env = sharedSecretEnv()
  await using cluster = new InProcessCluster(env)
  const { url } = await cluster.addServer()
  const service = await loadLoginService(cluster.folder)

  await startSession(url, { userId: 'ann', token: service.signToken('ann') })

  const sign = createSigner({ key: env.PLAYER_KEY, expiresIn: '1h' })
  for (const token of [sign({ sub: 'ann' }), sign({ sub: 'ann', aud: 'unsubscribe' })])
    await expect(startSession(url, { userId: 'ann', token })).rejects.toMatchObject(UNAUTHORIZED)
})

it("[DOC-2172] a guest's token is no key to the account that the guide upgrades the guest to", async () => {
  await using cluster = new InProcessCluster({ ...sharedSecretEnv(), GUESTS: 'true' })
  const { url } = await cluster.addServer()
  const service = await loadLoginService(cluster.folder)
  const stolen = (await loginAsGuest(url, { key: 'upgraded' })).token()

  const account = await service.upgradeGuest(stolen)
  await startSession(url, account)

  await expect(startSession(url, { ...account, token: stolen })).rejects.toMatchObject({ code: 'forbidden' })
  await expect(service.upgradeGuest(stolen)).rejects.toThrow('duplicate guestId')
})

it("[DOC-2172] the guide's upgrade rejects a forged token, and the token of an account", async () => {
  await using cluster = new InProcessCluster()
  const service = await loadLoginService(cluster.folder)
  const forge = createSigner({ key: 'another secret', expiresIn: '1h' })

  const forged = forge({ sub: 'guest-1', aud: 'gamemesh', gamemesh_guest: true })
  await expect(service.upgradeGuest(forged)).rejects.toThrow('signature')
  await expect(service.upgradeGuest(service.signToken('ann'))).rejects.toThrow('does not belong to a guest')
})

it.each([SUPABASE, FIREBASE])('[DOC-962] the starter accepts its own players from $name', async (service) => {
  await using standIn = await startStandIn(service)
  using project = followGuide(GUIDE)
  await using cluster = new ProcessCluster(standIn.env, { script: join(project.folder, 'server.ts') })
  const { url } = await cluster.addServer({ MATCH_QUEUES: '', GAME_DIR: '' })

  await startSession(url, standIn.logIn())
  await expect(startSession(url, standIn.logIn('another'))).rejects.toMatchObject(UNAUTHORIZED)
})

it("[DOC-962] the guide's code for Supabase passes a type check", () => {
  using project = followGuide(GUIDE)
  const [, code] = /^```ts\n([^`]*supabase\.auth[^`]*)```/m.exec(readProjectFile(GUIDE)) ?? []
  // These are the parts of the types in @supabase/supabase-js that the code uses.
  const declarations = `import { connect } from '@gamemesh/client'
    type Session = { access_token: string; user: { id: string } }
    declare const supabase: { auth: { getSession(): Promise<{ data: { session: Session | null } }> } }`
  writeFileSync(join(project.folder, 'login.ts'), `${declarations}\n${code}\nawait session.exit()`)
  const compilerOptions = { paths: { '@gamemesh/client': [join(ROOT, 'src/client/index.ts')] } }
  writeFileSync(
    join(project.folder, 'login.json'),
    JSON.stringify({ extends: './tsconfig.json', compilerOptions, include: ['login.ts'] }),
  )

  const args = [join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', 'login.json']
  expect(spawnSync(process.execPath, args, { cwd: project.folder, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: '',
  })
})

it('[DEV-960] test players work next to a login service, but only in development', async () => {
  await using standIn = await startStandIn(SUPABASE)
  await using project = await startProject({ '.env': standIn.envFile })
  await project.get('/ready')
  const guest = await loginAsGuest(project.url)

  project.save('routes.ts', 'export const routes = () => {}')
  await project.printed('restarted the server')
  await startSession(project.url, guest)
  await startSession(project.url, standIn.logIn())
  for (const token of ['malformed', guest.token().replace(/[^.]+$/, 'A'.repeat(43))])
    await expect(startSession(project.url, { ...guest, token })).rejects.toMatchObject(UNAUTHORIZED)

  project.vite.child.kill()
  await untilExited(project.serverPid())
  await using cluster = new InProcessCluster(standIn.env)
  const { url } = await cluster.addServer({ DATA_DIR: join(project.folder, 'data') })

  await expect(loginAsGuest(url)).rejects.toThrow('guest login is off')
  await expect(startSession(url, guest)).rejects.toMatchObject(UNAUTHORIZED)
  await expect(cluster.addServer({ GUESTS: 'true' })).rejects.toThrow('set GUESTS=false')
})
