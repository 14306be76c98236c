import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { errorMessage } from '#src/base/errors.ts'
import type { ProviderFailure } from './cassandra/cluster.ts'

/** Names the Compose command to test, such as `docker compose`. If it is set, a missing engine fails the tests. */
export const COMPOSE_COMMAND = 'GAMEMESH_TEST_COMPOSE'

const PROBE_TIMEOUT_MS = 30_000

export type ComposeSearch =
  | { readonly ok: true; readonly command: string }
  | { readonly ok: false; readonly failures: readonly ProviderFailure[] }

/** Finds a Compose command, and checks that a Docker engine responds. */
export async function findCompose(): Promise<ComposeSearch> {
  const engineFailure = await probe('docker version')
  if (engineFailure) return { ok: false, failures: [engineFailure] }
  const requested = process.env[COMPOSE_COMMAND]
  const failures: ProviderFailure[] = []
  for (const command of requested ? [requested] : ['docker compose', 'docker-compose']) {
    const failure = await probe(`${command} version`)
    if (!failure) return { ok: true, command }
    failures.push(failure)
  }
  return { ok: false, failures }
}

async function probe(commandLine: string): Promise<ProviderFailure | undefined> {
  const [program = '', ...args] = commandLine.split(' ')
  try {
    await promisify(execFile)(program, args, { timeout: PROBE_TIMEOUT_MS })
    return undefined
  } catch (error) {
    return {
      provider: commandLine,
      reason: errorMessage(error)
        .replace(/^Command failed: .*\n(?=.)/, '')
        .trim(),
    }
  }
}
