import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { openApiDocument } from '#src/backend/api/openapi/openapi.ts'

/**
 * Installed in a temporary project, because openapi-typescript needs the compiler API that TypeScript 7 no longer has.
 */
const PACKAGES = ['openapi-typescript@7.13.0', 'openapi-fetch@0.17.0', 'typescript@5.9.3']

const CLIENT = `
import createClient from 'openapi-fetch'
import type { components, paths } from './api.js'

const api = createClient<paths>({ baseUrl: 'http://localhost:8080' })

const { data: session, error } = await api.POST('/game/start', {
  params: { header: { 'idempotency-key': 'order-42' } },
  body: { user_id: 'ann', latencies_ms: { eu: 24 } },
})
if (error) {
  const code: components['schemas']['ProblemCode'] = error.code
  if (code === 'active_session_exists') console.log(error.session_id)
  // @ts-expect-error A misspelled problem code does not compile.
  if (error.code === 'regoin_full') console.log(error.detail)
} else {
  const status: 'active' | 'exited' | 'expired' = session.status
  await api.POST('/game/sessions/{session_id}/heartbeat', { params: { path: { session_id: session.session_id } } })
  await api.POST('/game/exit', { body: { session_id: session.session_id } })
}
// @ts-expect-error A start needs a user ID.
await api.POST('/game/start', { body: {} })

await api.GET('/game/sessions', { params: { query: { region: 'eu', status: 'active', limit: 10 } } })

const { data: player } = await api.PUT('/game/players/{player_id}', {
  params: { path: { player_id: 'ann' } },
  body: { score: 1500, metadata: { team: 'red', items: [1, 2] } },
})
const score: number | undefined = player?.score
const team = player?.metadata?.['team']
if (typeof team === 'string') console.log(team.toUpperCase())

// Fields with a default are optional.
await api.POST('/api/regions/register', { body: { region: 'asia', base_url: 'http://localhost:8083' } })

type Metrics = paths['/metrics']['get']['responses'][200]['content']['text/plain']
const lines = (metrics: Metrics) => metrics.split('\\n')
`

it('[HTTP-31] a typed client compiles against the output of openapi-typescript', async () => {
  const cwd = await mkdtemp(join(tmpdir(), 'gamemesh-openapi-'))
  /** Resolves with the output if the command fails, so that the assertion shows it. */
  const run = (command: string, ...args: string[]) =>
    new Promise<string>((resolve) => {
      execFile(command, args, { cwd }, (error, stdout) => resolve(error ? `${error.message}${stdout}` : 'ok'))
    })
  try {
    await writeFile(join(cwd, 'package.json'), '{"type":"module"}')
    await writeFile(join(cwd, 'openapi.json'), JSON.stringify(openApiDocument('0.0.0', 'main')))
    await writeFile(join(cwd, 'client.ts'), CLIENT)
    expect(await run('npm', 'install', '--ignore-scripts', '--no-audit', ...PACKAGES)).toBe('ok')
    expect(await run('npx', 'openapi-typescript', 'openapi.json', '--output', 'api.ts')).toBe('ok')
    expect(await run('npx', 'tsc', '--noEmit', '--strict', '--module', 'nodenext', 'client.ts')).toBe('ok')
  } finally {
    await rm(cwd, { recursive: true, force: true })
  }
})
