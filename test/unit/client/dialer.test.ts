// When the client opens sockets and sends probes during a search, in virtual time.
import { beforeEach, describe, expect, it } from '@jest/globals'
import { Dialer } from '#src/client/dialer.ts'
import { Link } from '#src/client/link.ts'
import { RetryBudget } from '#src/client/retry-budget.ts'
import { Server } from '#src/client/server.ts'
import { Servers } from '#src/client/servers.ts'
import { FakeSocket } from './fake-socket.ts'
import { delayed } from './virtual-match.ts'
import { budgetWith, hang, pass, refuse, serve, spendAll, useVirtualTime } from './virtual-time.ts'

let eu: Server
let us: Server
/** The sockets that the dialer has opened, such as `eu at 0`. */
let sockets: string[]

useVirtualTime()

beforeEach(() => {
  eu = new Server('http://eu')
  us = new Server('http://us')
  sockets = []
})

/** Begins a search. As in `Connection`, a failed attempt continues it. */
function search(
  candidates: Server[],
  { budget = new RetryBudget(), isTrial = false, isInRunningMatch = false } = {},
): Dialer {
  const dialer: Dialer = new Dialer({
    budget,
    isTrial: () => isTrial,
    tickets: { isInRunningMatch },
    candidates: () => candidates,
    createLink(server) {
      sockets.push(`${new URL(server.url).host} at ${Date.now()}`)
      return new Link(new Servers([], undefined), server, '/live', undefined, {
        opened() {},
        message() {},
        silent() {},
        closed(link) {
          dialer.remove(link)
          dialer.retry(0)
        },
      })
    },
  })
  dialer.search()
  return dialer
}

/** The server rejects each socket at once, with a code that does not make the client probe it. */
async function rejectSocketsFor(ms: number): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += 100) {
    FakeSocket.newest.closeWith(1011)
    await pass(100)
  }
}

describe('a search', () => {
  it('also tries the next server after 1.5 s and two round trips', async () => {
    eu.markLatency(200)
    search([eu, us])
    await pass(2_000)
    expect(sockets).toEqual(['eu at 0', 'us at 1900'])
  })

  it('begins with the shortest backoff, however long the previous search took', async () => {
    const dialer = search([eu])
    await rejectSocketsFor(1_000)
    dialer.search()
    await rejectSocketsFor(100)
    expect(sockets).toEqual([0, 100, 300, 700, 1_000, 1_100].map((atMs) => `eu at ${atMs}`))
  })

  it('adds the pause that a rate limit requires to its backoff', async () => {
    search([eu, us]).retry(2_000)
    await pass(2_100)
    expect(sockets).toEqual(['eu at 0', 'us at 2100'])
  })

  it('does not blame a server whose attempt began after the one that succeeded', async () => {
    const dialer = search([eu, us])
    await pass(1_500)
    dialer.accept(dialer.attempts[0] as Link)
    expect([sockets.length, eu.hasFailed(), us.hasFailed()]).toEqual([2, false, false])
  })
})

describe('an attempt that begins with a probe', () => {
  beforeEach(() => {
    eu.markSocketFailed()
    serve(() => delayed(4_000, [200, {}]))
  })

  it('costs one token, however long the probe takes', async () => {
    const budget = budgetWith(5)
    search([eu], { budget })
    await pass(4_000)
    expect([sockets, spendAll(budget)]).toEqual([['eu at 4000'], 4])
  })

  it('opens no socket if the search has stopped meanwhile', async () => {
    search([eu]).stop()
    await pass(4_000)
    expect(sockets).toEqual([])
  })

  it('[CLIENT-15] opens no socket if another server has queued the player meanwhile', async () => {
    search([eu, us])
    await pass(1_500)
    await FakeSocket.newest.open()
    await pass(3_000)
    expect(sockets).toEqual(['us at 1500'])
  })
})

describe('a search in a running match', () => {
  beforeEach(() => eu.markSocketFailed())

  it('[MATCH-282] needs no token to probe a stopped server, or to connect when it returns', async () => {
    serve(() => (Date.now() < 2_000 ? refuse() : [200, {}]))
    search([eu], { budget: budgetWith(0), isInRunningMatch: true })
    await pass(3_000)
    expect(sockets).toEqual(['eu at 2700'])
  })

  it('[MATCH-282] keeps to the budget after 330 failures', async () => {
    const probes = serve(refuse)
    const dialer = search([eu], { budget: budgetWith(0), isInRunningMatch: true })
    for (let failures = 0; failures < 327; failures++) dialer.retry(0)
    await pass(4_900)
    expect(probes).toEqual([0, 1_200, 2_400].map((atMs) => `eu/regions at ${atMs}`))
  })

  it('keeps to the budget if its attempts are only trials', async () => {
    const probes = serve(refuse)
    search([eu], { budget: budgetWith(0), isInRunningMatch: true, isTrial: true })
    await pass(4_900)
    expect(probes).toEqual([])
  })
})

describe('a round of trials', () => {
  it('[CLIENT-13] is followed by a pause that doubles from 8 s to 30 s, and a new search resets it', async () => {
    const dialer = search([us], { isTrial: true })
    await rejectSocketsFor(60_000)
    dialer.search()
    await rejectSocketsFor(9_000)

    // Each pause follows the usual backoff after a failure.
    expect(sockets).toEqual([0, 8_100, 24_300, 54_700, 60_000, 68_100].map((atMs) => `us at ${atMs}`))
  })

  it('[CLIENT-13] ends only when its last socket has timed out', async () => {
    serve(() => (Date.now() < 5_000 ? refuse() : [200, {}]))
    search([us], { isTrial: true })
    await pass(14_000)
    expect(sockets).toEqual(['us at 0', 'us at 13100'])
  })

  it('[CLIENT-13] ends only when its last probe has timed out', async () => {
    const probes = serve(hang)
    us.markSocketFailed()
    search([us], { isTrial: true })
    await pass(14_000)
    expect(probes).toEqual(['us/regions at 0', 'us/regions at 13100'])
  })

  it('keeps waiting for the only other server if that one responds to a probe', async () => {
    serve(() => [200, {}])
    const dialer = search([us], { isTrial: true })
    await pass(6_400)
    expect(dialer.attempts).toHaveLength(1)
  })
})
