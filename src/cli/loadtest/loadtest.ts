import { readQueueFile } from '../../backend/config/queue-file.ts'
import { VmRules } from '../../backend/rules-vm/vm-rules.ts'
import { getOrDefault, readEnvironment } from '../../platform/config/env.ts'
import { duration, serverUrl, text } from '../../platform/config/parsers.ts'
import { file } from '../../platform/config/settings.ts'
import { createMoveLister } from '../../testing/load-rules.ts'
import { type Command, count, runCommand, UsageError } from '../flags.ts'
import { PLAYER_FLAGS } from '../playtest/playtest.ts'
import { CommandError, EXIT_FAILED, EXIT_OK, EXIT_USAGE, printNotice } from '../terminal.ts'
import { formatReport } from './report.ts'
import { MAX_PLAYERS, runLoad } from './run-load.ts'
import { withTarget } from './target.ts'

const DURATION = { placeholder: 'DURATION', parse: duration(1, 600_000) }

const LOADTEST = {
  name: 'loadtest',
  description: "Plays your project's game with many players, and checks that no acknowledged move is lost.",
  flags: {
    url: {
      placeholder: 'URL',
      parse: serverUrl,
      description: 'any server of the cluster to test; needs --players',
      defaultDescription: 'start server.ts on temporary data',
    },
    players: { ...count('number of players', 1, MAX_PLAYERS), defaultDescription: 'find the capacity' },
    seconds: { ...count('duration of each measurement', 1, 3_600), default: '30' },
    queue: { placeholder: 'NAME', parse: text, description: 'queue to play, instead of the first one' },
    think: { ...DURATION, description: 'average time that a player takes for a move', default: '4s' },
    slow: { ...DURATION, description: 'p99 latency that ends the search for the capacity', default: '250ms' },
    tokens: { ...file('module that exports "getToken(name)"'), defaultDescription: 'sign with PLAYER_KEY' },
    ...PLAYER_FLAGS,
    json: { description: 'print the report as JSON' },
  },
  notes: 'Your hooks and webhooks run. A failed test causes exit status 1. See docs/operate/load-testing.md.',
} satisfies Command

export function loadtest(argv: readonly string[]): Promise<number> {
  return runCommand(LOADTEST, argv, async ({ flags }) => {
    const { players, seconds, think: thinkMs, slow: slowMs, data, profile } = flags
    if (flags.url && players === undefined)
      throw new UsageError('--url needs --players, or the test would overload the cluster')

    const { environment } = readEnvironment()
    const queueFile = getOrDefault(environment, 'MATCH_QUEUES', 'queues.json')
    const { queue, listMoves } = loadGame(queueFile, flags.queue)
    if (players !== undefined && players < queue.minPlayers)
      throw new UsageError(`--players: the queue "${queue.name}" needs at least ${queue.minPlayers} players`)

    const ticket = { pool: `loadtest-${crypto.randomUUID().slice(0, 8)}`, data, profile }
    const report = await withTarget(flags, environment, (target) =>
      runLoad({ ...target, queue, listMoves, ticket, thinkMs, players, seconds, slowMs }),
    )
    process.stdout.write(`${flags.json ? JSON.stringify(report, undefined, 2) : formatReport(report)}\n`)
    for (const failure of report.failures) printNotice(failure)
    return report.failures.length > 0 ? EXIT_FAILED : EXIT_OK
  })
}

function loadGame(path: string, name: string | undefined) {
  const { queues, errors } = readQueueFile(path)
  if (errors.length > 0) throw new CommandError(`${path}: ${errors.join('; ')}`, EXIT_USAGE)

  const names = [...queues.keys()]
  const queue = queues.get(name ?? names[0] ?? '')
  if (!queue) throw new UsageError(`--queue: ${path} defines only ${names.join(', ')}`)

  const listMoves = queue.rules instanceof VmRules && createMoveLister(queue.rules)
  if (listMoves) return { queue, listMoves }
  const problem = `the queue "${queue.name}" needs rules that export "moves"; see docs/build/testing-rules.md`
  throw new CommandError(problem, EXIT_USAGE)
}
