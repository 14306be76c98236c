import type { Rules } from '#src/backend/index.ts'
import { awayUserIds } from '#src/backend/matches/presence/presence.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { every } from '#src/base/runtime-port.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

export const TURN_MS = 100_000

type State = readonly { event: string; nowMs: number; draw: number }[]

export const RULES: Rules<State> = {
  reduce(state, event, { nowMs, random }) {
    const name = 'userId' in event ? `${event.type} ${event.userId}` : event.type
    return {
      state: [...(state ?? []), { event: name, nowMs, draw: random() }],
      timerAtMs: event.type === 'move' ? nowMs + TURN_MS : undefined,
    }
  },
  view: (state) => state,
}

/** Returns a cluster in which the regional server reads the main server's lease. */
export async function presenceCluster(queue: Partial<Queue> = {}, readsLeases = true) {
  const cluster = createCluster({ rules: directRules(RULES), awayMs: 10_000, ...queue })
  const { main, regional, faults, runtime, advance } = cluster
  const lease = { isRenewed: true, isReadable: readsLeases, renewedAt: 0 }
  const load = { isShedding: false }
  const syncRegistry = async () => {
    if (!lease.isReadable) return
    if (lease.isRenewed) lease.renewedAt = runtime.wallNowMs()
    regional.readLeases([
      { runId: 'main', renewedAt: lease.renewedAt },
      ...(load.isShedding
        ? [{ runId: 'third', renewedAt: runtime.wallNowMs(), isShedding: true as const }]
        : []),
    ])
  }
  void every(runtime, new AbortController().signal, syncRegistry, () => 2_000)
  await advance(5_000)

  const killMain = () => {
    lease.isRenewed = false
    faults.dropsEvents = true
    return main.stop()
  }
  return { ...cluster, lease, load, killMain }
}

/** Ann is connected to the main server. Bob is connected to the regional server, and has just moved. */
export async function connectedMatch(queue: Partial<Queue> = {}, readsLeases = true) {
  const cluster = await presenceCluster(queue, readsLeases)
  const [ann, bob] = [cluster.connectToMain('ann'), cluster.connect('bob')]
  const match = await cluster.play('ann', 'bob')
  await cluster.advance(3_000)
  const { version } = await match.move('bob', 1)

  const state = async (): Promise<State> => JSON.parse((await match.get()).stateJson)
  return {
    ...cluster,
    match,
    ann,
    bob,
    state,
    away: async () => awayUserIds(await match.get()),
    /** Like `writes`, it omits everything up to bob's move. */
    events: async () => (await state()).slice(2).map(({ event }) => event),
    writes: async () => (await match.get()).version - version,
    /** Makes a move, and returns the match time since bob's first move. */
    elapsedMs: async () => {
      await match.move('bob', 1)
      const events = await state()
      return Number(events.at(-1)?.nowMs) - Number(events[1]?.nowMs)
    },
  }
}
