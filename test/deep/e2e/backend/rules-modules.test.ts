import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { readQueueFile } from '#src/backend/config/queue-file.ts'
import { queueDigest } from '#src/backend/matchmaking/queue-digests.ts'
import { rulesDigest } from '#src/backend/rules-vm/bundle.ts'
import { bundleRules } from '#src/backend/rules-vm/bundle-rules.ts'
import { compileRules } from '#src/backend/rules-vm/vm-rules.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { writeQueueFile } from '#support/queues.ts'
import { sendWithRetries } from '#support/waiting-player.ts'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'

const SOLO = { teams: 1, team_size: 1 }
const VIEW = 'export const view = (state) => state\n'

it('[RULES-6] a server does not start if a rules module cannot be loaded, and names each file and reason', async () => {
  // The space makes a module's URL differ from its path, as it always does on Windows.
  using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh rules-'))
  const modules = {
    missing: [undefined, 'no such file'],
    syntax: [`${VIEW}export const reduce = (`, '(syntax.mjs:2)'],
    throws: [`${VIEW}throw new Error('no deck')`, 'no deck, at throws.mjs:2'],
    loops: [`${VIEW}for (;;);`, 'its top-level code used more than 5 seconds of CPU time'],
    incomplete: [VIEW, 'synchronous function named reduce'],
    async: [`${VIEW}export async function reduce() {}`, 'synchronous function named reduce'],
    awaits: [`${VIEW}await 1`, 'rules cannot use top-level await (awaits.mjs:2)'],
    node: [`${VIEW}import 'fs'`, 'node.mjs imports fs, but rules cannot use Node modules'],
    indirect: [`import './node'`, 'node.mjs imports fs'],
    package: [`${VIEW}import 'left-out'`, "Could not resolve 'left-out'"],
  }
  for (const [name, [source]] of Object.entries(modules))
    if (source) writeFileSync(join(folder.path, `${name}.mjs`), source)
  writeQueueFile(
    folder.path,
    Object.fromEntries(Object.keys(modules).map((name) => [name, { ...SOLO, rules: `./${name}.mjs` }])),
  )
  const environment = { STORAGE: 'embedded', MATCH_QUEUES: folder.path }
  const { status, stderr } = await runGamemesh(['serve'], { folder: folder.path, environment }).finished
  expect(status).toBe(2)
  for (const [name, [, reason = '']] of Object.entries(modules))
    expect(stderr.split('\n').find((line) => line.includes(join(folder.path, `${name}.mjs`)))).toContain(
      reason,
    )
})

itNeeding('POSIX signals')(
  '[RULES-6] a module loads although the process gets no CPU for longer than the limit',
  async () => {
    const code = `for (let n = 0; n < 2e7; n++) Math.random()
    var gamemeshRules = { reduce() {}, view() {} }`
    // The first load shows how long one takes, so that the pause falls within the second one's top-level code.
    const program = `
    import { writeSync } from 'node:fs'
    import { compileRules } from '${import.meta.resolve('../../../../src/backend/rules-vm/vm-rules.ts')}'
    const startMs = performance.now()
    compileRules(${JSON.stringify({ code })})
    writeSync(1, String(performance.now() - startMs))
    compileRules(${JSON.stringify({ code })})`
    const child = spawn(process.execPath, ['--input-type=module', '--eval', program])
    const finished = Promise.all([once(child, 'exit'), text(child.stderr)])

    const [loadMs] = await Promise.race([once(child.stdout, 'data'), finished])
    await sleep(0.6 * Number(loadMs))
    child.kill('SIGSTOP')
    await sleep(5_500)
    child.kill('SIGCONT')

    expect(await finished).toEqual([[0, null], ''])
  },
)

it('[RULES-6, UPG-93] two servers each run their own version of a module, and doctor reports it', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-rules-'))
  await using cluster = new ProcessCluster({ REQUEST_TIMEOUT_SECONDS: '60' })
  const rules = join(folder.path, 'rules.mjs')
  const addServer = (version: string, env = {}) => {
    writeFileSync(rules, `${VIEW}export const reduce = (state) => ({ state: (state ?? '') + '${version}' })`)
    return cluster.addServer({ ...env, MATCH_QUEUES: { solo: { ...SOLO, rules } } })
  }
  const main = await addServer('a')
  const eu = await addServer('b', { REGION: 'eu', MAIN_SERVER_URL: main.url })
  const { match } = await sendWithRetries('PUT', `${main.url}/game/players/ann/ticket`, {
    queue: 'solo',
    lobby: 'new',
  })
  const path = `/game/matches/${match.match_id}`
  await sendWithRetries('POST', `${main.url}${path}/start`, { user_id: 'ann' })
  const { state } = await sendWithRetries('POST', `${eu.url}${path}/moves`, {
    user_id: 'ann',
    move: 1,
    state_version: 1,
  })
  expect(state).toBe('ab')
  await eventually(
    'doctor reports the modules',
    async () => /queue solo differs/.exec((await cluster.run(['doctor'])).stdout) ?? undefined,
  )
  await eventually('main warns of eu', () => main.log().includes('defines it differently'))
  const warnings = main.log().match(/^.*defines it differently.*$/gm)
  expect(warnings).toEqual([expect.stringMatching(new RegExp(`solo.*${new URL(eu.url).host}`))])
})

it('[MATCH-220] rules can use TypeScript and packages, and the digest covers their imports but not their location', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-rules-'))
  const load = (project: string, sides: number) => {
    const files = {
      'rules.ts': `export { view } from './game/view'\nexport const reduce = () => ({ state: 0 })`,
      'game/view.ts': `import dice from 'dice'
        enum Die { Red = 'red' }
        export function view(state: { count: number }) {
          return [Die.Red, state.count * dice.sides]
        }`,
      'node_modules/dice/index.js': `exports.sides = ${sides}`,
    }
    for (const [name, source] of Object.entries(files)) {
      const path = join(folder.path, project, name)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, source)
    }
    return compileRules(bundleRules(join(folder.path, project, 'rules.ts')))
  }

  const rules = load('here', 6)
  expect(load('here', 8).digest).not.toBe(rules.digest)
  expect(load('some where/else', 6).digest).toBe(rules.digest)

  const runner = rules.createRunner(silentLogger)
  const view = (stateJson: string) => runner.run('', { stateJson, userId: '', nowMs: 0 }, 60_000).result
  expect(view('{"count":2}')).toEqual({ json: '["red",12]' })
  expect(view('null')).toMatchObject({ stack: expect.stringContaining('(game/view.ts:4)') })
})

it('[UPG-91] the digest of a queue with rules comes from the source files, wherever they are', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-rules-'))
  const source = `export { view } from './view.mjs'\nexport const reduce = () => ({ state: 0 })\n`
  const rules = join(folder.path, 'rules.mjs')
  writeFileSync(rules, source.replaceAll('\n', '\r\n'))
  writeFileSync(join(folder.path, 'view.mjs'), VIEW)

  const { queues } = readQueueFile(writeQueueFile(folder.path, { solo: { ...SOLO, rules } }))
  expect(queues.get('solo')?.digest).toBe(queueDigest(SOLO, rulesDigest(source, [VIEW])))
})

it.each([
  ['without', ''],
  ['with', `(await import('node:async_hooks')).createHook({ init() {}, before() {} }).enable()`],
])(
  '[MATCH-221] %s async hooks, the promises of rules cannot stop the process, but other rejections do',
  (_with, setUp) => {
    const code = `var gamemeshRules = {
    reduce() {},
    view(state) {
      if (state) return void (async () => { await 0; for (;;); })()
      Promise.reject(new Error('from the rules'))
      Promise.reject({ toString() { for (;;); } })
    },
  }`
    const program = `
    import { compileRules } from '${import.meta.resolve('../../../../src/backend/rules-vm/vm-rules.ts')}'
    ${setUp}
    const runner = compileRules(${JSON.stringify({ code })}).createRunner(console)
    setTimeout(() => runner.run('', { stateJson: 'false', userId: 'alice' }, 60_000))
    setTimeout(() => runner.run('', { stateJson: 'true', userId: 'alice' }, 1_000))
    setTimeout(() => Promise.reject(new Error('from the server')))`

    const { status, stderr } = spawnSync(process.execPath, ['--input-type=module'], {
      input: program,
      encoding: 'utf8',
      timeout: 120_000,
    })
    expect(stderr).toMatch(/was rejected.*from the rules.*Error: from the server/s)
    expect(status).toBe(1)
  },
)
