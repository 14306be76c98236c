import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import supertest from 'supertest'
import { filesWithPlantedBugs } from '../../support/simulation/planted/find-in-files.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { readProjectFile, ROOT } from '../../support/project-files.ts'

const run = promisify(execFile)
const COMPILER = join(ROOT, 'node_modules/typescript/bin/tsc')
const STRICT = ['--noEmit', '--strict', '--module', 'nodenext', '--skipLibCheck', 'false']
const NAMES = ['gamemesh', '@gamemesh/mesh', '@gamemesh/client'] as const
const SDKS = ['@gamemesh/mesh', '@gamemesh/client'] as const
type Name = (typeof NAMES)[number]
const { version, license, engines, devDependencies } = JSON.parse(readProjectFile('package.json'))
const SERVERS = 3

let folder: string

/** A project that contains only the installed package. */
const project = (name: Name) => join(folder, name)
const installed = (name: Name) => join(project(name), 'node_modules', name)

/** Returns the code block in this language from the package's README. */
function example(name: Name, language: 'ts' | 'sh'): string {
  const readme = readFileSync(join(installed(name), 'README.md'), 'utf8')
  const blocks = readme.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms'))
  return [...blocks].map(([, code]) => code).join('')
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-packages-'))
  const { stdout } = await run('npm', ['run', 'pack', '--', folder], { cwd: ROOT })
  for (const name of NAMES) {
    mkdirSync(project(name), { recursive: true })
    writeFileSync(join(project(name), 'package.json'), '{"type":"module"}')
    const tarball = `${name.replace('@', '').replace('/', '-')}-${version}.tgz`
    const command = stdout.split('\n').find((line) => line.includes('npm install') && line.includes(tarball))
    if (command === undefined) throw new Error(`"npm run pack" did not print how to install ${name}`)
    await run('sh', ['-c', `${command} --no-audit --no-fund`], { cwd: project(name) })
    writeFileSync(join(project(name), 'example.ts'), example(name, 'ts'))
  }
})

afterAll(() => rmSync(folder, { recursive: true, force: true }))

it.each(NAMES)('[PACK-1] %s contains built modules and types, but no sources or tests', (name) => {
  const files = readdirSync(installed(name), { recursive: true, encoding: 'utf8' })
  expect(files).toEqual(expect.arrayContaining(['LICENSE', 'README.md', 'package.json']))
  // The template is the source code of a new game.
  const ownFiles = files.filter((path) => !path.startsWith('template/'))
  expect(ownFiles.filter((path) => /(?<!\.d)\.ts$|\.map$|\.test\./.test(path))).toEqual([])
  const manifest = JSON.parse(readFileSync(join(installed(name), 'package.json'), 'utf8'))
  expect(manifest).toMatchObject({ name, version, license, sideEffects: false })
  expect(manifest.engines).toEqual(name === '@gamemesh/client' ? undefined : engines)
})

it.each(NAMES)('[SIM-13] %s contains no planted bugs', (name) => {
  expect(filesWithPlantedBugs(join(installed(name), 'dist'))).toEqual([])
})

it('[PACK-1] gamemesh includes every document that its code refers to', () => {
  const root = installed('gamemesh')
  const documents = globSync('dist/**/*.js', { cwd: root }).flatMap(
    (file) => readFileSync(join(root, file), 'utf8').match(/\bdocs\/[\w/-]+\.md/g) ?? [],
  )
  expect(documents).toContain('docs/reference/settings.md')
  expect(documents.filter((path) => !existsSync(join(root, path)))).toEqual([])
})

it('[PACK-1021] gamemesh includes the OpenTelemetry SDK and Swagger UI with their licenses, but not their packages', async () => {
  const cwd = installed('gamemesh')
  const packages = globSync('{*swagger*,@scarf/*,@grpc/*,@opentelemetry/*}', { cwd: join(cwd, '..') })
  expect(packages).toEqual(['@opentelemetry/api'])

  await run(process.execPath, ['dist/backend/telemetry/tracing.js'], { cwd })
  const sdk = readFileSync(join(cwd, 'dist/backend/telemetry/otel-sdk.js'), 'utf8')
  expect(sdk).toMatch(/^\/\/ @grpc\/grpc-js [\d.]+\n[\s/]*Apache License/m)
  expect(readdirSync(join(cwd, 'dist/web/swagger-ui'))).toEqual(
    expect.arrayContaining(['swagger-ui-bundle.js', 'swagger-ui-bundle.js.LICENSE.txt', 'LICENSE', 'NOTICE']),
  )
})

it.each(SDKS)('[PACK-1] %s has no dependencies', (name) => {
  const packages = readdirSync(join(project(name), 'node_modules')).filter((each) => !each.startsWith('.'))
  expect(packages).toEqual(['@gamemesh'])
  expect(readdirSync(join(project(name), 'node_modules/@gamemesh'))).toHaveLength(1)
})

it("[PACK-1] the client's types compile without the Node types", async () => {
  await run(process.execPath, [COMPILER, ...STRICT, 'example.ts'], { cwd: project('@gamemesh/client') })
})

it("[PACK-1] the mesh's types compile with the Node types", async () => {
  const cwd = project('@gamemesh/mesh')
  await run('npm', ['install', '--no-save', `@types/node@${devDependencies['@types/node']}`], { cwd })
  await run(process.execPath, [COMPILER, ...STRICT, '--types', 'node', 'example.ts'], { cwd })
})

it('[PACK-4, MATCH-105] the custom server example is typed, runs from the tarball, and bans a player', async () => {
  const cwd = project('gamemesh')
  const source = readProjectFile('examples/custom-server/main.ts')
  writeFileSync(join(cwd, 'custom-server.ts'), source)
  await run(process.execPath, [COMPILER, ...STRICT, '--types', 'node', 'custom-server.ts'], { cwd })

  const port = await freePorts(1)
  const env = {
    PORT: String(port),
    STORAGE: 'embedded',
    DATA_DIR: join(folder, 'custom-data'),
    PLAYER_KEY: 'k'.repeat(32),
    MATCH_QUEUES: join(ROOT, 'examples/queues.json'),
  }
  const server = spawn(process.execPath, ['custom-server.ts'], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const output = readText(server.stdout)
  const exited = once(server, 'exit')
  const api = supertest(`http://127.0.0.1:${port}`)
  const bearer = async (...args: string[]) => {
    const command = [join(installed('gamemesh'), 'bin/gamemesh.js'), 'token', ...args]
    return { authorization: `Bearer ${(await run(process.execPath, command, { cwd, env })).stdout.trim()}` }
  }
  try {
    await eventually('the server', () => api.get('/health'))
    const [alice, operator] = [await bearer('--player', 'alice'), await bearer('moderator')]
    await api.post('/game/start').set(alice).send({ user_id: 'alice' }).expect(201)
    await api.get('/game/profile').expect(401)
    await api
      .get('/game/profile')
      .set(alice)
      .expect(200, { user_id: 'alice', recent_regions: ['main'] })
    const ticketPath = '/game/players/alice/ticket'
    await api.put(ticketPath).set(alice).send({ queue: 'duel' }).expect(201)
    await api.delete(ticketPath).set(alice).expect(200)
    await api.put('/api/bans/alice').set(alice).expect(403)
    await api.put('/api/bans/alice').set(operator).expect(204)
    const { body } = await api.post('/game/start').set(alice).send({ user_id: 'alice' }).expect(403)
    expect(body).toMatchObject({ code: 'rejected', detail: 'this account is banned' })
    const ticket = await api.put(ticketPath).set(alice).send({ queue: 'duel' }).expect(403)
    expect(ticket.body).toMatchObject({ code: 'rejected', detail: 'this account is banned' })
  } finally {
    server.kill('SIGTERM')
  }
  // The example never calls `process.exit`, so this also shows that `close()` leaves nothing open.
  expect(await exited).toEqual([0, null])
  expect(await output).toMatch(/"session started"[^]*"session ended"/)
})

it('[PACK-1] gamemesh/gossip exports the same API as @gamemesh/mesh', async () => {
  const listExports = async (name: Name, specifier: string) => {
    const code = `console.log(Object.keys(await import('${specifier}')).join())`
    const args = ['--input-type=module', '--eval', code]
    return (await run(process.execPath, args, { cwd: project(name) })).stdout
  }
  const names = await listExports('@gamemesh/mesh', '@gamemesh/mesh')
  expect(names).toContain('createNode')
  expect(await listExports('gamemesh', 'gamemesh/gossip')).toBe(names)
})

/** Returns the folder that contains this Node version's executable. */
async function folderOfNode(major: string): Promise<string> {
  const args = ['--yes', `--package=node@${major}`, '--', 'node', '--print', 'process.execPath']
  return dirname((await run('npx', args, { cwd: folder })).stdout.trim())
}

it.each(['22', '24', '26'])('[PACK-4] the examples in all READMEs work on Node %s', async (major) => {
  const env = { ...process.env, PATH: `${await folderOfNode(major)}${delimiter}${process.env['PATH']}` }
  const port = await freePorts(SERVERS)
  const nodePort = await freePorts(2)
  const withLocalPorts = (text: string) =>
    text
      .replaceAll('localhost:8080', `localhost:${port}`)
      .replaceAll(/localhost:710(\d)/g, (_, digit) => `localhost:${nodePort + Number(digit) - 1}`)
  const runExample = async (name: Name) => {
    writeFileSync(join(project(name), 'example.ts'), withLocalPorts(example(name, 'ts')))
    return (await run('node', ['example.ts'], { cwd: project(name), env })).stdout
  }

  expect(await runExample('@gamemesh/mesh')).toBe('two has joined\nfeature_x = true\n')

  const commands = example('gamemesh', 'sh')
  expect(commands).toMatch(/^\.\/node_modules\/\.bin\/gamemesh start$/m)
  const request = withLocalPorts(/^curl .*/m.exec(commands)?.[0] ?? '')
  const server = spawn('./node_modules/.bin/gamemesh', ['start', '--port', String(port)], {
    cwd: project('gamemesh'),
    env,
    detached: true,
    stdio: 'ignore',
  })
  try {
    const response = await eventually('a session', async () => {
      const { stdout } = await run('bash', ['-c', request])
      return stdout.includes('session_id') ? stdout : undefined
    })
    expect(JSON.parse(response)).toMatchObject({ user_id: 'alice', status: 'active' })
    const page = await fetch(`http://localhost:${port}/`)
    expect(await page.text()).toMatch(/^<!doctype html>/i)
    expect(await runExample('@gamemesh/client')).toMatch(/^alice plays in \w+$/m)
  } finally {
    // Signal the whole process group, as Ctrl-C does.
    if (server.pid !== undefined) process.kill(-server.pid, 'SIGINT')
    await once(server, 'exit')
  }
})
