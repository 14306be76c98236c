import { setTimeout as sleep } from 'node:timers/promises'
import { CHAT_DROP_REASONS } from '../../src/backend/matchmaking/ports.ts'
import type { GamemeshError } from '../../src/client/index.ts'
import { measureStatements } from '../../test/support/load/deployment.ts'
import { Pacer } from '../../test/support/load/pacer.ts'
import { sumMetric } from '../../test/support/load/server-cluster.ts'
import { atLeast, atMost, type Check, report } from '../load/scenario.ts'
import { type Arena, startArena, waitUntil } from '../load/timed-play/arena.ts'
import { summarize } from '../load/timed-play/experience.ts'
import { sum } from '../statistics.ts'

const CHAT_INTERVAL_MS = 10_000
/** Long enough for a request to time out. */
const DRAIN_MS = 6_000
const TEXT = 'Good move! Do you have time for one more game?'
/**
 * This order cancels the drift of servers that are still warming up. If four periods last a multiple of 30 s, it also
 * gives both kinds of period the same share of the servers' polls, which come in bursts.
 */
const PERIODS_HAVE_CHAT = [true, false, false, true, false, true, true, false]
/** The players think for a random time, so the number of moves varies. */
const MAX_STATEMENT_RATIO = 1.05

/** The same players warm up, play with chat, and play without it, for `seconds` each. */
export async function* measureCosts(
  directory: string,
  players: number,
  seconds: number,
): AsyncGenerator<Check> {
  await using arena = await startArena(directory, { hasChat: true })
  const sessions = (await arena.addDuels(players / 2)).flatMap((duel) => duel.sessions)
  const messages = { sent: 0, failed: 0, received: 0 }
  const failures: Record<string, number> = {}
  for (const session of sessions) session.on('chat', () => messages.received++)
  using pacer = new Pacer(sessions, CHAT_INTERVAL_MS, ({ match }) => {
    messages.sent++
    match?.chat(TEXT).catch(({ code, limit }: GamemeshError) => {
      messages.failed++
      failures[limit ?? code] = (failures[limit ?? code] ?? 0) + 1
    })
  })
  const countMissingCopies = () => 2 * (messages.sent - messages.failed) - messages.received
  await sleep(seconds * 1_000)

  // Cold servers can be overloaded, and then shed chat, so the targets apply from here on.
  pacer.speed = 0
  await sleep(DRAIN_MS)
  yield report('Messages sent during the warm-up', messages.sent)
  yield report('Messages that failed during the warm-up', messages.failed)
  yield report('Copies of accepted messages that were lost during the warm-up', countMissingCopies())
  yield* reportDrops(arena, 'during the warm-up')
  Object.assign(messages, { sent: 0, failed: 0, received: 0 })

  const periodSeconds = (2 * seconds) / PERIODS_HAVE_CHAT.length
  async function measurePeriod(hasChat: boolean) {
    pacer.speed = Number(hasChat)
    const [cpuBefore, sentBefore, startMs] = [await arena.readCpuMicros(), messages.sent, performance.now()]
    const statementsPerSecond = await measureStatements(arena.proxy, periodSeconds)
    return {
      hasChat,
      statements: statementsPerSecond * periodSeconds,
      sent: messages.sent - sentBefore,
      cpuMicros: (await arena.readCpuMicros()) - cpuBefore,
      seconds: (performance.now() - startMs) / 1_000,
    }
  }

  const periods = await Array.fromAsync(PERIODS_HAVE_CHAT, measurePeriod)
  await waitUntil(() => countMissingCopies() <= 0)
  const experience = summarize(await arena.finish())

  function rate(key: 'statements' | 'sent' | 'cpuMicros', hasChat: boolean): number {
    const selected = periods.filter((period) => period.hasChat === hasChat)
    return sum(selected.map((period) => period[key])) / sum(selected.map((period) => period.seconds))
  }
  const microsPerMessage = (rate('cpuMicros', true) - rate('cpuMicros', false)) / rate('sent', true)

  console.error(`  the reasons for failures, including the warm-up: ${JSON.stringify(failures)}`)
  yield report('Messages sent', messages.sent)
  yield atMost('Messages that failed', messages.failed, 0)
  yield atLeast('Messages received, by the sender and the opponent', messages.received, 2 * messages.sent)
  yield* reportDrops(arena, 'including the warm-up')
  yield report('CPU time per message', microsPerMessage, ' µs')
  yield report("The servers' share of a core without chat", rate('cpuMicros', false) / 10_000, '%')
  yield report('Statements per second without chat', rate('statements', false))
  yield report('Statements per second with chat', rate('statements', true))
  yield atMost('Ratio of the two', rate('statements', true) / rate('statements', false), MAX_STATEMENT_RATIO)
  yield atMost('Matches that lost a turn', experience.matchesWithLostTurn, 0)
}

/** Reports the copies that the servers have counted as dropped so far, and then each reason that has occurred. */
async function* reportDrops({ servers }: Arena, period: string): AsyncGenerator<Check> {
  const countDrops = async (reason: string) => {
    const series = new RegExp(`^gamemesh_chat_dropped_total.*reason="${reason}`)
    return sum(await Promise.all(servers.map((server) => sumMetric(server, series))))
  }

  yield report(`Copies that the servers dropped, ${period}`, await countDrops(''))
  for (const reason of CHAT_DROP_REASONS) {
    const copies = await countDrops(reason)
    if (copies > 0) yield report(`Of those, ${reason}`, copies)
  }
}
