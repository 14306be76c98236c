import { sleep } from '../../client/http.ts'
import { Progress } from '../progress.ts'
import { onStopSignals } from '../signals.ts'
import { CommandError, printNotice } from '../terminal.ts'
import { type Game, Player } from './player.ts'
import { describeError, findBottleneck, type Report, Statistics, type Step } from './report.ts'
import { installCheapTransport } from './transport.ts'

export const MAX_PLAYERS = 20_000
const FIRST_STEP_PLAYERS = 200
const GROWTH = 1.5
/** How many players join or leave at the same time. */
const CONCURRENCY = 16
/** Lets the last players find a match before a measurement begins. */
const SETTLE_MS = 2_000
const PROGRESS_INTERVAL_MS = 250

interface Plan extends Omit<Game, 'statistics'> {
  readonly players: number | undefined
  readonly seconds: number
  readonly slowMs: number
}

/** Adds players in steps, measures each step, and then checks every player's moves. */
export async function runLoad(plan: Plan): Promise<Report> {
  installCheapTransport()
  const stop = new AbortController()
  const { signal } = stop
  const statistics = new Statistics((error) => stop.abort(new CommandError(describeError(error))))
  const players: Player[] = []
  const steps: Step[] = []
  let activity = ''
  let joinFailure: string | undefined

  async function findCapacity(): Promise<void> {
    const seats = plan.queue.teams * plan.queue.teamSize
    for (let goal = FIRST_STEP_PLAYERS; goal <= MAX_PLAYERS && !joinFailure && !signal.aborted;) {
      await runStep(seats * Math.ceil(goal / seats))
      // A slow step is repeated once, because it can be noise.
      if (!steps.at(-1)?.bottleneck) goal *= GROWTH
      else if (steps.at(-2)?.bottleneck) return
    }
  }

  async function runStep(count: number): Promise<void> {
    activity = 'joining'
    statistics.startStep()
    const numbers = Array.from({ length: count }, (_, index) => index + 1).slice(players.length)
    joinFailure = await forEachUntilFailure(numbers, async (number) => {
      if (!signal.aborted) players.push(await Player.join({ ...plan, statistics }, number))
    })
    if (joinFailure && players.length === 0) stop.abort(new CommandError(joinFailure))
    await sleep(SETTLE_MS, signal)

    activity = 'measuring'
    if (!signal.aborted) statistics.startStep()
    await sleep(1_000 * plan.seconds, signal)
    const step = statistics.endStep(players)
    const bottleneck = signal.aborted ? undefined : findBottleneck(step, plan.slowMs)
    steps.push({ ...step, bottleneck, interrupted: signal.aborted })
  }

  async function finish(): Promise<void> {
    activity = 'checking the moves (Ctrl-C skips this)'
    for (const player of players) player.stop()
    const failure = await forEachUntilFailure(players, (player) => player.checkAndLeave())
    if (failure) printNotice(`could not check and disconnect every player: ${failure}`)
  }

  const progress = new Progress('', { logWhenNotTty: true })
  const showProgress = () =>
    progress.show(undefined, `${activity}: ${players.length} players, ${statistics.summary}`)
  const timer = setInterval(showProgress, PROGRESS_INTERVAL_MS)
  const forcedStop = Promise.withResolvers<void>()
  onStopSignals(() => stop.abort(), forcedStop.resolve)

  await Promise.race([
    (plan.players ? runStep(plan.players) : findCapacity()).then(finish),
    forcedStop.promise,
  ])
  clearInterval(timer)
  progress.end()
  if (signal.reason instanceof CommandError) throw signal.reason
  recordOutcome(plan, players, statistics)
  return statistics.toReport(steps, plan.players === undefined, joinFailure)
}

function recordOutcome(plan: Plan, players: readonly Player[], { moves, failures }: Statistics): void {
  for (const { checks } of players) {
    moves.checked += checks.checked
    moves.lost += checks.lost
    if (!checks.isComplete) failures.add('some players could not check their moves')
  }
  if (moves.lost > 0) failures.add('acknowledged moves were lost')
  if (moves.acknowledged === 0) failures.add('no move was accepted; check "moves", or raise --seconds')
  if (plan.hasLoggedRulesFailure?.()) failures.add('the rules failed')
  if (plan.hasCrashed?.()) failures.add('server.ts crashed; its error is printed above')

  const { players: requested = 0, queue } = plan
  const joined = players.filter(({ hasPlayed }) => hasPlayed).length
  const maxLeftOver = Math.max(requested % (queue.teams * queue.teamSize), queue.minPlayers - 1)
  if (players.length < requested || requested - joined > maxLeftOver)
    failures.add(`only ${joined} of ${requested} players could play`)
}

/** Returns the first failure's message. The other items are skipped, because each would retry for 30 seconds. */
async function forEachUntilFailure<T>(items: readonly T[], run: (item: T) => Promise<void>) {
  const remaining = items.values()
  let failure: string | undefined
  const work = async () => {
    for (const item of remaining)
      if (!failure) await run(item).catch((error) => (failure ??= describeError(error)))
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, work))
  return failure
}
