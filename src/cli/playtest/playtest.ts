import { existsSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { readQueueFile } from '../../backend/config/queue-file.ts'
import { MAX_MATCH_PLAYERS } from '../../backend/matches/match-config.ts'
import { errorMessage } from '../../base/errors.ts'
import { duration, jsonOrString } from '../../platform/config/parsers.ts'
import { file } from '../../platform/config/settings.ts'
import { pluralize } from '../../status-text/format.ts'
import type { LeakCheck } from '../../testing/leaks/leak-check.ts'
import { loadTestRules, type TestRules } from '../../testing/load-rules.ts'
import { type PlaytestReport, runPlaytest } from '../../testing/playtest/playtest.ts'
import type { PlayedGame, PlaytestQueue } from '../../testing/playtest/random-game.ts'
import { type Command, count, runCommand } from '../flags.ts'
import { onStopSignals } from '../signals.ts'
import { CommandError, EXIT_FAILED, EXIT_OK, EXIT_USAGE, printNotice } from '../terminal.ts'
import { formatFinding, formatSummary, toJsonReport } from './report.ts'
import { showProgress } from './show-progress.ts'

const DEFAULT_GAMES = 1_000
const MAX_GAMES = 1_000_000

export const PLAYER_FLAGS = {
  data: { placeholder: 'JSON', parse: jsonOrString, description: "every player's ticket data" },
  profile: { placeholder: 'JSON', parse: jsonOrString, description: "every player's profile" },
}

const PLAYTEST = {
  name: 'playtest',
  description: 'Plays random games with a rules module, and prints code that reproduces each bug.',
  args: 'RULES',
  flags: {
    games: {
      ...count('number of games for each queue', 1, MAX_GAMES),
      defaultDescription: `${DEFAULT_GAMES}, or ${MAX_GAMES} with --duration`,
    },
    duration: {
      placeholder: 'DURATION',
      parse: duration(1_000, 86_400_000),
      description: 'time for each queue, such as 30s or 5m, after which no new game starts',
    },
    seed: { ...count('seed of the games'), default: '1' },
    players: {
      ...count('number of players at the start of each game', 1, MAX_MATCH_PLAYERS),
      defaultDescription: 'any number that the queue allows',
    },
    maxMoves: count('stop each game after this many moves, without counting it as unfinished', 1, 100_000),
    queues: {
      ...file('queues that use the module'),
      defaultDescription: 'the nearest queues.json in or above the folder of RULES',
    },
    onTask: file('module whose "onTask" export answers the tasks'),
    ...PLAYER_FLAGS,
    settings: { placeholder: 'JSON', parse: jsonOrString, description: "the lobby's settings" },
    json: { description: 'print the report as JSON' },
  },
  notes:
    'The players choose from what the module\'s "moves(view, userId)" export returns. If it exports "secrets(state, userId)", the games also look for leaks. If no queue uses the module, games have two players by default. Ctrl-C prints the report so far. The command exits with status 1 if it finds a bug or is interrupted. See docs/build/testing-rules.md.',
} satisfies Command

export function playtest(argv: readonly string[]): Promise<number> {
  return runCommand(PLAYTEST, argv, async ({ flags, args: [path = ''] }) => {
    const { queues, onTask: hookPath, duration: durationMs, json, ...options } = flags
    const games = flags.games ?? (durationMs === undefined ? DEFAULT_GAMES : MAX_GAMES)
    const printJson = json ? reserveStdout() : undefined
    if (!existsSync(path)) throw new CommandError(`the rules module ${path} does not exist`, EXIT_USAGE)
    const rules = loadTestRules(path)
    const onTask = hookPath === undefined ? undefined : await importFunction(hookPath, 'onTask')
    if (!rules.listMoves)
      printNotice(
        `${path} does not export "moves", so the players make only hostile moves; see docs/build/testing-rules.md`,
      )

    return withInterruption(async (signal) => {
      const reports = []
      for (const [title, queue] of chooseQueues(rules, path, queues, options.players)) {
        process.stdout.write(`Playing ${title}.\n\n`)
        const progress = showProgress(durationMs)
        const report = await runPlaytest(rules, {
          ...options,
          games,
          durationMs,
          queue,
          onTask,
          signal,
          onProgress: (latest) => progress.update(latest),
          onFinding: (finding, number) => progress.print(formatFinding(finding, number, path)),
        }).finally(() => progress.end())

        // After Ctrl-C, there may be too few games to conclude that something never happens.
        if (!signal.aborted) checkCoverage(report, rules, queue, path, onTask !== undefined)
        process.stdout.write(formatSummary(report))
        reports.push(toJsonReport(report, queue.name, path))
        if (signal.aborted) break
      }

      const hasBugs = reports.some(({ bugs }) => bugs.length > 0)
      if (signal.aborted)
        printNotice('the playtest was interrupted, so the report covers only the games so far')
      else if (!hasBugs && rules.leakCheck) warnOfUnusedSecrets(rules.leakCheck, path)
      printJson?.({ interrupted: signal.aborted, queues: reports })
      return hasBugs || signal.aborted ? EXIT_FAILED : EXIT_OK
    })
  })
}

/** Aborts the signal on Ctrl-C or SIGTERM. A second one exits at once. */
async function withInterruption(run: (signal: AbortSignal) => Promise<number>): Promise<number> {
  const stop = new AbortController()
  const release = onStopSignals(
    () => stop.abort(),
    () => process.exit(EXIT_FAILED),
  )
  try {
    return await run(stop.signal)
  } finally {
    // npm forwards its own copy of a Ctrl-C, which would kill a process that no longer listens.
    if (!stop.signal.aborted) release()
  }
}

/**
 * Sends all other output to standard error, and returns a function that prints JSON to standard output. This lasts
 * until the process exits, because the studio's hook runs in this process and can log at any time.
 */
function reserveStdout(): (document: object) => void {
  const write = process.stdout.write.bind(process.stdout)
  process.stdout.write = process.stderr.write.bind(process.stderr)
  return (document) => write(`${JSON.stringify(document, undefined, 2)}\n`)
}

/** Fails or warns if the games never reached an important part of the rules. */
function checkCoverage(
  report: PlaytestReport,
  rules: TestRules,
  queue: PlaytestQueue,
  path: string,
  hasHook: boolean,
): void {
  if (report.gameCount === 0)
    throw new CommandError(
      `the rules rejected every start with "${report.rejectedStarts[0]}"; check --queues, --players, --data, --profile and --settings`,
    )
  if (!hasHook && report.games.some(({ hadTask }) => hadTask))
    printNotice(
      `${path} returns tasks, which got only hostile answers; pass --on-task with a module that exports your "onTask" hook`,
    )
  else if (rules.listMoves && report.findings.length === 0) checkSomeMoveAccepted(report.games)
  if (queue.isAsync && report.findings.length === 0 && !report.games.some(({ hadTurn }) => hadTurn))
    printNotice(
      `${path} never returns "turn", so no player is notified or sees a match as their turn; see docs/build/async-matches.md`,
    )
}

export async function importFunction(path: string, name: string) {
  await import('../../backend/rules-vm/register.ts')
  const { [name]: exported } = await import(pathToFileURL(path).href).catch((error: unknown) => {
    throw new CommandError(`cannot load ${path}: ${errorMessage(error)}`, EXIT_USAGE)
  })
  if (typeof exported !== 'function')
    throw new CommandError(`${path} must export a function named ${name}`, EXIT_USAGE)
  return exported
}

function warnOfUnusedSecrets({ hasSeenSecret, unusedKeys }: LeakCheck, path: string): void {
  if (!hasSeenSecret)
    printNotice(
      `"secrets" in ${path} never named a value that could be different, so no leak could be found; check its "in", "keys" and "values"`,
    )
  else if (unusedKeys.length > 0)
    printNotice(
      `"secrets" in ${path} never named a value under the key "${unusedKeys[0]}"; check its spelling and its "values"`,
    )
}

/** Timers can end every game even if no move was accepted. */
function checkSomeMoveAccepted(games: readonly PlayedGame[]): void {
  if (games.some(({ moveCount }) => moveCount > 0)) return

  const cause = games.find((game) => game.firstRejection)?.firstRejection ?? 'the list was always empty'
  throw new CommandError(`no listed move was accepted: ${cause}; check the "moves" export and --players`)
}

function chooseQueues(
  rules: TestRules,
  rulesPath: string,
  requestedFile: string | undefined,
  players: number | undefined,
): [title: string, queue: PlaytestQueue][] {
  const path = requestedFile ?? findQueueFile(dirname(resolve(rulesPath)))
  if (path === undefined) return [defaultQueue('there is no queues.json', players)]

  const { queues, errors } = readQueueFile(path)
  if (errors.length > 0)
    throw new CommandError(errors.map((error) => `${path}: ${error}`).join('\n'), EXIT_USAGE)

  const matching = [...queues.values()].filter((queue) => queue.rules?.digest === rules.digest)
  if (matching.length === 0) return [defaultQueue(`no queue in ${path} uses these rules`, players)]

  const fitting = matching.filter(
    ({ minPlayers, teams, teamSize }) =>
      players === undefined || (players >= minPlayers && players <= teams * teamSize),
  )
  if (fitting.length === 0) {
    const ranges = matching.map(
      ({ name, minPlayers, teams, teamSize }) =>
        `from ${minPlayers} to ${teams * teamSize} for the queue "${name}"`,
    )
    throw new CommandError(`--players must be ${ranges.join(', or ')}`, EXIT_USAGE)
  }
  return fitting.map((queue) => [
    `the ${queue.isAsync ? 'asynchronous ' : ''}queue "${queue.name}" of ${path}`,
    queue,
  ])
}

function defaultQueue(cause: string, players = 2): [title: string, queue: PlaytestQueue] {
  return [
    `with ${pluralize(players, 'player')} and default settings, because ${cause}`,
    {
      teams: players,
      teamSize: 1,
      minPlayers: players,
      backfill: false,
      awayMs: undefined,
      maxDurationMs: Infinity,
    },
  ]
}

function findQueueFile(folder: string): string | undefined {
  const path = join(folder, 'queues.json')
  if (existsSync(path)) return relative('', path)
  return dirname(folder) === folder ? undefined : findQueueFile(dirname(folder))
}
