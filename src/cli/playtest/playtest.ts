import { existsSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { readQueueFile } from '../../backend/config/queue-file.ts'
import { MAX_MATCH_PLAYERS } from '../../backend/matches/match-config.ts'
import { errorMessage } from '../../base/errors.ts'
import { jsonOrString } from '../../platform/config/parsers.ts'
import { file } from '../../platform/config/settings.ts'
import { pluralize } from '../../status-text/format.ts'
import type { LeakCheck } from '../../testing/leaks/leak-check.ts'
import { loadTestRules, type TestRules } from '../../testing/load-rules.ts'
import { runPlaytest } from '../../testing/playtest/playtest.ts'
import type { PlayedGame, PlaytestQueue } from '../../testing/playtest/random-game.ts'
import { type Command, count, runCommand } from '../flags.ts'
import { Progress } from '../progress.ts'
import { CommandError, EXIT_FAILED, EXIT_OK, EXIT_USAGE, printNotice } from '../terminal.ts'
import { formatReport } from './report.ts'

export const PLAYER_FLAGS = {
  data: { placeholder: 'JSON', parse: jsonOrString, description: "every player's ticket data" },
  profile: { placeholder: 'JSON', parse: jsonOrString, description: "every player's profile" },
}

const PLAYTEST = {
  name: 'playtest',
  description: 'Plays random games with a rules module, and prints code that reproduces each bug.',
  args: 'RULES',
  flags: {
    games: { ...count('number of games for each queue', 1, 1_000_000), default: '1000' },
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
  },
  notes:
    'The players choose from what the module\'s "moves(view, userId)" export returns. If it exports "secrets(state, userId)", the games also look for leaks. If no queue uses the module, games have two players by default. The command exits with status 1 if it finds a bug. See docs/build/testing-rules.md.',
} satisfies Command

export function playtest(argv: readonly string[]): Promise<number> {
  return runCommand(PLAYTEST, argv, async ({ flags, args: [path = ''] }) => {
    const { queues, onTask: hookPath, ...options } = flags
    if (!existsSync(path)) throw new CommandError(`the rules module ${path} does not exist`, EXIT_USAGE)
    const rules = loadTestRules(path)
    const onTask = hookPath === undefined ? undefined : await importFunction(hookPath, 'onTask')
    if (!rules.listMoves)
      printNotice(
        `${path} does not export "moves", so the players make only hostile moves; see docs/build/testing-rules.md`,
      )

    let status = EXIT_OK
    for (const [title, queue] of chooseQueues(rules, path, queues, options.players)) {
      process.stdout.write(`Playing ${title}.\n\n`)
      const progress = new Progress('playing', { logWhenNotTty: true })
      const report = await runPlaytest(rules, {
        ...options,
        queue,
        onTask,
        onProgress: (share) => progress.show(share),
      }).finally(() => progress.end())

      if (report.gameCount === 0)
        throw new CommandError(
          `the rules rejected every start with "${report.rejectedStarts[0]}"; check --queues, --players, --data, --profile and --settings`,
        )
      if (!onTask && report.games.some(({ hadTask }) => hadTask))
        printNotice(
          `${path} returns tasks, which got only hostile answers; pass --on-task with a module that exports your "onTask" hook`,
        )
      else if (rules.listMoves && report.findings.length === 0) checkSomeMoveAccepted(report.games)
      if (queue.isAsync && report.findings.length === 0 && !report.games.some(({ hadTurn }) => hadTurn))
        printNotice(
          `${path} never returns "turn", so no player is notified or sees a match as their turn; see docs/build/async-matches.md`,
        )

      process.stdout.write(formatReport(report, path))
      if (report.findings.length > 0) status = EXIT_FAILED
    }

    if (status === EXIT_OK && rules.leakCheck) warnOfUnusedSecrets(rules.leakCheck, path)
    return status
  })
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
