import { afterEach, describe, expect, it, jest } from '@jest/globals'
import { useFakeSockets } from './fake-socket.ts'
import { delayed, MATCH, VirtualMatch } from './virtual-match.ts'

const START_MS = 1_700_000_000_000
const reading = (ms: number, resumesInMs = 0) => ({ now_ms: START_MS + ms, resumes_in_ms: resumesInMs })

let game: VirtualMatch
const start = (fields: object = reading(0)) => (game = new VirtualMatch(['eu'], fields))
const playedMs = () => Number(game.match.nowMs()) - START_MS

useFakeSockets()
afterEach(() => game.close())

describe('match.nowMs()', () => {
  it('[MATCH-280] goes back to the start of an outage, and stands still until the pause ends', async () => {
    await start().pass(4_000)
    expect(playedMs()).toBe(4_000)

    game.sendClock({ ...reading(1_000, 5_000), outage: true })
    await game.pass(5_000)
    expect(playedMs()).toBe(1_000)

    await game.pass(500)
    expect(playedMs()).toBe(1_500)
  })

  it('[MATCH-280] reports a pause for an outage, but not for the skew between servers', async () => {
    expect(start(reading(0, 200)).match.isPaused()).toBe(false)

    game.sendClock({ ...reading(0, 5_000), outage: true })
    await game.pass(4_900)
    expect(game.match.isPaused()).toBe(true)

    await game.pass(200)
    expect(game.match.isPaused()).toBe(false)
  })

  it('[MATCH-280] keeps running without a server, and is corrected after the reconnect', async () => {
    start().downHosts = ['eu']
    game.socket.closeWith(1006)
    await game.pass(5_000)
    expect(playedMs()).toBe(5_000)

    game.downHosts = []
    await game.pass(2_000)
    game.feed(reading(0, 3_000))
    expect(playedMs()).toBe(0)
  })

  it('[MATCH-280] ignores network jitter and the clock of another match', async () => {
    await start().pass(1_000)
    game.feed(reading(900))
    game.sendClock({ match_id: 'other', outage: true })
    expect(playedMs()).toBe(1_000)
  })

  it('[MATCH-280] ignores a late response', async () => {
    start().respond = () => delayed(2_000, [200, { ...MATCH, version: 2, ...reading(0) }])
    await Promise.all([game.match.move(1), game.pass(2_000)])
    expect(playedMs()).toBe(2_000)
  })

  it('[MATCH-280] ignores a response that a pause has overtaken', async () => {
    start().respond = () => delayed(500, [200, { ...MATCH, ...reading(0) }])
    void game.match.move(1)
    await game.pass(200)
    game.sendClock({ ...reading(-3_000, 5_000), outage: true })
    await game.pass(1_000)
    expect(playedMs()).toBe(-3_000)
  })

  it("[MATCH-280] requests the time once if the device's clock jumps, as it does after sleep", async () => {
    start().respond = () => [200, reading(7_000)]
    jest.spyOn(Date, 'now').mockReturnValue(300_000)
    expect([playedMs(), playedMs()]).toEqual([0, 0])

    await game.pass(100)
    expect([playedMs(), game.sent('ticket').length]).toEqual([7_100, 1])
  })

  it('[MATCH-280] is undefined until the rules start, and keeps its last value after the end', async () => {
    expect(start({ status: 'lobby' }).match.nowMs()).toBeUndefined()

    game.feed({ version: 2, ...reading(0) })
    await game.pass(1_000)
    game.feed({ version: 3, status: 'ended', end_reason: 'finished' })
    game.sendClock({ outage: false })
    await game.pass(1_000)
    expect(playedMs()).toBe(1_000)
  })
})

it('a client that reconnects during a match reports that it is playing', async () => {
  start().socket.closeWith(1006)
  await game.pass(2_000)
  expect(game.socket.url).toContain('&playing=true')
})
