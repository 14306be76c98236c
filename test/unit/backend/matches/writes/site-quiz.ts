import * as quizRules from '#support/quiz-rules.ts'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { Feed } from '#src/backend/live/feed.ts'
import { PlayerFeed } from '#src/backend/live/player-feed.ts'
import type { MatchmakingFeature } from '#src/backend/wiring/matchmaking.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { ANONYMOUS } from '#src/platform/http/callers.ts'
import { directRules } from '#support/direct-rules.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchmaking, NO_PEERS, testQueues } from '#support/memory-matches.ts'
import { type Site, SITES } from '#support/sites/addresses.ts'
import { REALISTIC_ROUND_TRIPS } from '#support/sites/network.ts'
import { Client, NO_MOVES } from '#support/backend/feeds-fixture.ts'
import { player } from '#support/backend/match-cluster.ts'
import { PaxosSites } from './paxos-sites.ts'

/** The time that a change event waits for its batch. */
const BROADCAST_DELAY_MS = 50

/**
 * Starts the benchmark's quiz on virtual time, with one connected player for each seat.
 * A player's ID is the seat's index.
 */
export async function startSiteQuiz(seed: number, seats: readonly Site[]) {
  const { runtime, advance } = manualRuntime(seed)
  const paxos = new PaxosSites(runtime)
  const queues = testQueues({ teams: seats.length, rules: directRules(quizRules) })
  const notices: unknown[] = []
  const context = () => ({ requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger })

  function broadcast(from: Site, deliver: (server: MatchmakingFeature) => void): void {
    for (const to of SITES.filter((site) => site !== from))
      void runtime
        .sleep(BROADCAST_DELAY_MS + paxos.network.roundTripMs(from, to) / 2)
        .then(() => deliver(servers[to]))
  }

  const createServer = (site: Site): MatchmakingFeature =>
    memoryMatchmaking(
      runtime,
      { queues, store: paxos.storeAt(site) },
      {
        discovery: {
          ...NO_PEERS,
          runId: site,
          peerName: (runId) => (runId === site ? undefined : runId),
          async send(name, _topic, json) {
            const oneWayMs = paxos.network.roundTripMs(site, name as Site) / 2
            await runtime.sleep(oneWayMs)
            servers[name as Site].matches.receive(json)
            await runtime.sleep(oneWayMs)
            return true
          },
        },
        publisher: {
          ticketChanged: (...change) => broadcast(site, (peer) => peer.followedTickets?.changed(...change)),
          matchChanged: () => {},
          writeDelayed: (notice) => {
            notices.push(notice)
            broadcast(site, (peer) => peer.matches.writeArbiter.receive(notice))
          },
        },
      },
    )
  const servers = { eu: createServer('eu'), us: createServer('us'), asia: createServer('asia') }

  const join = (index: number, lobby: string) => {
    const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: { eu: 10 }, lobby }
    return servers.eu.appDeps.tickets.create({ userId: String(index), request }, context())
  }
  const { matchId = '', code = '' } = (await join(0, 'new')).ticket
  for (let index = 1; index < seats.length; index++) await join(index, code)
  await servers.eu.appDeps.lobbies.start(matchId, player('0'), context())

  const clients = seats.map((site, index) => {
    const client = new Client()
    const { followedTickets, matches } = servers[site]
    const feed = new Feed(client, 'session', ANONYMOUS, { after: 0 }, 0)
    const deps = {
      moves: NO_MOVES,
      rateLimiter: new RateLimiter(runtime),
      watchers: matches.watchers,
      viewer: matches.viewer,
      runtime,
    }
    followedTickets?.addFeed(String(index), new PlayerFeed(feed, String(index), deps))
    return client
  })
  await advance(1_000)
  paxos.network.roundTrips = REALISTIC_ROUND_TRIPS

  return {
    runtime,
    advance,
    notices,
    /** The round that the first player sees. The first round ends in 3 s. */
    round: (): number => Object(clients[0]?.messages.at(-1)).match.state.round,
    /** Resolves to the time until the acknowledgment, or to infinity if the move fails. */
    move: (site: Site, seat: number, round: number) => {
      const sentAtMs = runtime.monotonicNowMs()
      const move = { userId: String(seat), moveJson: String(round), stateVersion: 0 }
      return servers[site].appDeps.matches.move(matchId, move, context()).then(
        () => runtime.monotonicNowMs() - sentAtMs,
        () => Infinity,
      )
    },
  }
}
