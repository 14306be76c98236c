import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import { regionName } from '../../backend/config/parsers.ts'
import { duration } from '../../platform/config/parsers.ts'
import { type Command, parseInput, UsageError } from '../flags.ts'
import { alignColumns } from '../table.ts'
import { CommandError, EXIT_OK, printable, printNotice } from '../terminal.ts'
import { ApiError, callApi, listRegions, listServers, type Target } from './http.ts'
import { COMMON_FLAGS, EXIT_STATUS_HELP, printResult } from './output.ts'
import { runSubcommand, subcommand } from './subcommands.ts'
import { findTarget } from './target.ts'

const POLL_INTERVAL_MS = 1_000
const DEFAULT_WAIT_MINUTES = 10
const MAX_WAIT_MS = 24 * 3_600_000

const LIST = {
  name: 'regions list',
  description: 'Lists the regions with their status, running servers and active sessions.',
  flags: COMMON_FLAGS,
  notes: EXIT_STATUS_HELP,
} satisfies Command

const list = subcommand(LIST, async ({ flags }) => {
  const listed = await listRegions(await findTarget(flags))
  const rows = listed.map(({ region, status, drained, servers, active_sessions, capacity }) => [
    region,
    drained && status !== 'draining' ? `${status},drained` : status,
    String(servers),
    String(active_sessions),
    String(capacity ?? '-'),
  ])
  const header = ['REGION', 'STATUS', 'SERVERS', 'SESSIONS', 'CAPACITY']
  printResult(flags.json, { regions: listed }, alignColumns([header, ...rows]))
  return EXIT_OK
})

const DRAIN = {
  name: 'regions drain',
  description: 'Stops new sessions in a region and relocates its active sessions to other regions.',
  args: 'REGION',
  flags: {
    wait: { description: 'wait until the region has no active sessions' },
    timeout: {
      placeholder: 'DURATION',
      parse: duration(1, MAX_WAIT_MS),
      defaultDescription: `${DEFAULT_WAIT_MINUTES}m`,
      description: 'with --wait, how long to wait before failing; the drain continues after a timeout',
    },
    ...COMMON_FLAGS,
  },
  notes: `The region stays drained, even across restarts, until you run "regions undrain".\n\n${EXIT_STATUS_HELP}`,
} satisfies Command

const drain = subcommand(DRAIN, async ({ flags, args: [argument = ''] }) => {
  const region = parseInput(regionName, argument)
  if (flags.timeout !== undefined && !flags.wait) throw new UsageError('--timeout requires --wait')
  const target = await findTarget(flags)
  const result = await setDrained(target, region, true)
  if (flags.wait && result.active_sessions > 0) {
    await waitUntilEmpty(target, region, flags.timeout ?? DEFAULT_WAIT_MINUTES * 60_000)
    result.active_sessions = 0
  }
  printResult(flags.json, result, [
    result.active_sessions === 0
      ? `Region ${region} is drained and has no active sessions.`
      : `Region ${region} is draining: ${sessionsLeft(result.active_sessions)}. Add --wait to wait until it is empty.`,
  ])
  return EXIT_OK
})

/** Polls the region's status. Repeating the drain request instead would undo another operator's `undrain`. */
async function waitUntilEmpty(target: Target, region: string, timeoutMs: number): Promise<void> {
  const endsAtMs = performance.now() + timeoutMs
  let reported: number | undefined
  for (;;) {
    const current = (await listRegions(target)).find((listed) => listed.region === region)
    if (!current?.drained) throw new CommandError(`region ${region} was undrained before it was empty`)
    const left = current.active_sessions
    if (left === 0) return
    const remainingMs = endsAtMs - performance.now()
    if (remainingMs <= 0)
      throw new CommandError(
        `timed out with ${sessionsLeft(left)} in ${region}; the drain continues, but it needs another available region with free capacity`,
      )
    if (left !== reported) printNotice(`draining ${region}: ${sessionsLeft(left)}`)
    reported = left
    await delay(Math.min(POLL_INTERVAL_MS, remainingMs))
  }
}

function sessionsLeft(count: number): string {
  return `${count} active ${count === 1 ? 'session' : 'sessions'} left`
}

const UNDRAIN = {
  name: 'regions undrain',
  description: 'Lets a drained region accept sessions again.',
  args: 'REGION',
  flags: COMMON_FLAGS,
  notes: `Connected players whom the drain relocated return gradually, once they are not in a queue, lobby or match. See docs/operate/maintenance.md.\n\n${EXIT_STATUS_HELP}`,
} satisfies Command

const undrain = subcommand(UNDRAIN, async ({ flags, args: [argument = ''] }) => {
  const region = parseInput(regionName, argument)
  const result = await setDrained(await findTarget(flags), region, false)
  printResult(flags.json, result, [`Region ${region} is no longer drained.`])
  return EXIT_OK
})

const REMOVE = {
  name: 'regions remove',
  description: 'Removes a retired region, so that it is no longer reported as unavailable.',
  args: 'REGION',
  flags: COMMON_FLAGS,
  notes: `Stop all of the region's servers first. The region's sessions are not deleted, and the region is listed again if one of its servers starts. A removed region that returns is no longer drained.\n\n${EXIT_STATUS_HELP}`,
} satisfies Command

const removalResult = z.looseObject({ region: z.string(), active_sessions: z.number() })

const remove = subcommand(REMOVE, async ({ flags, args: [argument = ''] }) => {
  const region = parseInput(regionName, argument)
  const result = await callMain(await findTarget(flags), 'DELETE', `/api/regions/${region}`, removalResult)
  printResult(flags.json, result, [
    result.active_sessions === 0
      ? `Region ${region} was removed.`
      : `Region ${region} was removed with ${sessionsLeft(result.active_sessions)}. To relocate them now, run "regions drain ${region}".`,
  ])
  return EXIT_OK
})

const drainResult = z.looseObject({ region: z.string(), drained: z.boolean(), active_sessions: z.number() })

function setDrained(target: Target, region: string, isDrained: boolean) {
  return callMain(target, isDrained ? 'POST' : 'DELETE', `/api/regions/${region}/drain`, drainResult)
}

async function callMain<T>(
  target: Target,
  method: 'POST' | 'DELETE',
  path: string,
  schema: z.ZodType<T>,
): Promise<T> {
  try {
    return await callApi(target, { method, path }, schema)
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 'not_found') throw error
    throw new CommandError(await describeMissingMain(target))
  }
}

/**
 * Builds an error message that suggests the main server's URL. The CLI does not call that URL itself, because the token
 * must be sent only to `target`.
 */
async function describeMissingMain(target: Target): Promise<string> {
  const servers = await listServers(target)
  const main = servers.find(({ role, status }) => role === 'main' && status === 'alive')
  const remedy =
    main?.base_url === undefined
      ? 'no main server is running, so start one first'
      : `pass --url with the address of a main server, such as ${printable(main.base_url)}`
  return `only a main server can drain, undrain or remove a region, and ${target.url} is a regional server; ${remedy}`
}

export function regions(argv: readonly string[]): Promise<number> {
  return runSubcommand('regions', { list, drain, undrain, remove }, argv)
}
