import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { signPlayerToken } from '../../backend/auth/player-tokens.ts'
import { fetchJson } from '../../client/http.ts'
import { type Environment, getOrDefault } from '../../platform/config/env.ts'
import { UsageError } from '../flags.ts'
import { importFunction } from '../playtest/playtest.ts'
import { CommandError, printNotice, printServerLine } from '../terminal.ts'
import { REGISTER_ARGS } from '../up/child-process.ts'
import { localServers } from '../up/local-servers.ts'
import { logRecord, readableLine } from '../up/server-output.ts'
import { launchServer, SupervisedServer } from '../up/server-process.ts'

const PROGRAM = 'server.ts'

export interface Target {
  readonly url: string
  /** Undefined if the players have no tokens. */
  readonly getToken?: ((name: string) => string | Promise<string>) | undefined
  /** Exists only for the project's own server. No player sees the error if a timer or a departure fails. */
  readonly hasLoggedRulesFailure?: () => boolean
  /** Exists only for the project's own server. It restarts so quickly that its players see no error. */
  readonly hasCrashed?: () => boolean
}

/** Calls `use` with the cluster at `url`, or with the project's own server. */
export async function withTarget<T>(
  { url, tokens }: { readonly url: string | undefined; readonly tokens: string | undefined },
  environment: Environment,
  use: (target: Target) => Promise<T>,
): Promise<T> {
  const temporaryKey = { PLAYER_KEY: crypto.randomUUID(), PLAYER_AUDIENCE: '', PLAYER_ISSUER: '' }
  const variables = url || tokens ? environment : { ...environment, ...temporaryKey }
  const getToken = tokens ? await importFunction(tokens, 'getToken') : createSigner(variables)
  if (!url) return withServer(variables, (target) => use({ ...target, getToken }))

  // Fail immediately on a wrong URL, which the client would retry for 30 seconds.
  await fetchJson(`${url}/game/regions`, {}).catch(({ message }: Error) => {
    throw new CommandError(`${message} Check --url, and that the server is running.`)
  })
  return use({ url, getToken })
}

function createSigner(environment: Environment): Target['getToken'] {
  const read = (name: string) => getOrDefault(environment, name, '') || undefined
  const [key] = read('PLAYER_KEY')?.split(',') ?? []
  if (key === undefined) return undefined
  if (/^https?:/.test(key))
    throw new UsageError('PLAYER_KEY is a URL, which cannot sign tokens; pass --tokens')
  return (name) => signPlayerToken(key, name, read('PLAYER_AUDIENCE'), read('PLAYER_ISSUER'))
}

async function withServer<T>(environment: Environment, use: (target: Target) => Promise<T>): Promise<T> {
  if (!existsSync(PROGRAM)) throw new UsageError(`this folder has no ${PROGRAM}; pass --url`)
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const { port } = probe.address() as AddressInfo
  probe.close()

  // The system's temporary folder can be a RAM disk, which would hide the cost of saving a move.
  const dataDir = mkdtempSync('data.loadtest-')
  const overrides = { HOST: '127.0.0.1', GAME_DIR: '', MAIN_ACCEPTS_SESSIONS: 'true' }
  const [main] = localServers({ ...environment, ...overrides }, { port, dataDir, program: PROGRAM }).servers
  const url = `http://127.0.0.1:${port}`
  let haveRulesFailed = false
  const launch = () =>
    launchServer([...REGISTER_ARGS, PROGRAM], { ...main?.environment }, (line) => {
      haveRulesFailed ||= logRecord(line)?.['message'] === 'the rules failed'
      const readable = readableLine(line)
      if (readable) printServerLine('server', readable.level, readable.text)
    })
  const server = new SupervisedServer({ name: PROGRAM, url, launch, printNotice, stopTimeoutMs: 15_000 })
  try {
    await server.start()
    return await use({
      url,
      hasLoggedRulesFailure: () => haveRulesFailed,
      hasCrashed: () => server.hasCrashed,
    })
  } finally {
    server.kill()
    await server.stop()
    rmSync(dataDir, { recursive: true, force: true })
  }
}
