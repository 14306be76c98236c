import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { DUEL_QUEUES } from '#support/queues.ts'
import { allMatched, matchErrors, sendWithRetries, WaitingPlayer } from '#support/waiting-player.ts'
import { emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'

const MAX_PLAYERS = 800

let keyspace: TestKeyspace

beforeAll(async () => {
  keyspace = await emptyKeyspace()
})
afterAll(() => keyspace.drop())

const settings = () => ({ ...keyspace.env, MATCH_QUEUES: DUEL_QUEUES })

const readMatches = () => keyspace.cql('SELECT data FROM KS.matches')

async function connect(stack: DisposableStack, count: number, urls: (index: number) => string[]) {
  const players = Array.from({ length: count }, (_, index) => WaitingPlayer.connect(urls(index)))
  return (await Promise.all(players)).map((player) => stack.use(player))
}

it('[MATCH-36] two concurrent matchers never match a ticket twice', async () => {
  await using cluster = new ProcessCluster({ ...settings(), REQUEST_TIMEOUT_SECONDS: '60' })
  using stack = new DisposableStack()
  // A server offers tickets only to servers that define the queue alike, so each of these is its own matcher.
  const a = await cluster.addServer({ INSTANCE_ID: 'a' })
  const b = await cluster.addServer({
    INSTANCE_ID: 'b',
    MATCH_QUEUES: { duel: { ...DUEL_QUEUES.duel, max_minutes: 600 } },
  })
  const players: WaitingPlayer[] = []
  const countVoided = async () =>
    (await readMatches()).filter((row) => JSON.parse(row['data']).status === 'void').length
  const voidedBefore = await countVoided()

  // A void match shows that both matchers claimed the same ticket.
  while ((await countVoided()) === voidedBefore && players.length < MAX_PLAYERS) {
    const wave = await connect(stack, 20, (index) => [index % 2 === 0 ? a.url : b.url])
    for (const [index, player] of wave.entries()) stack.use(player.openTab(index % 2 === 0 ? b.url : a.url))
    await Promise.all(wave.map((player) => player.play()))
    await allMatched(wave)
    players.push(...wave)
  }
  expect(matchErrors(players, await readMatches())).toEqual([])
  expect(await countVoided()).toBeGreaterThan(voidedBefore)
})

// A unit test checks on virtual time how soon it resumes.
it('[MATCH-37] matching resumes after the matcher is killed, and no ticket is lost', async () => {
  await using cluster = new InProcessCluster(settings())
  await using processes = new ProcessCluster(settings())
  using stack = new DisposableStack()
  const main = await processes.addServer()
  const [eu, us] = await Promise.all([
    cluster.addServer({ REGION: 'eu', MAIN_SERVER_URL: main.url }),
    cluster.addServer({ REGION: 'us', MAIN_SERVER_URL: main.url }),
  ])
  const [waiting, partners, racing] = await Promise.all([
    connect(stack, 6, (index) => (index % 2 === 0 ? [eu.url] : [main.url, eu.url])),
    connect(stack, 6, () => [us.url]),
    connect(stack, 30, (index) => [index % 2 === 0 ? eu.url : us.url]),
  ])
  await Promise.all(waiting.map((player) => player.play({ pool: player.userId })))
  await eventually('main is the matcher of every waiting ticket', async () => {
    const { queues } = await sendWithRetries('GET', `${us.url}/api/queues`)
    return (queues[0].matcher?.region === 'main' && queues[0].waiting === waiting.length) || undefined
  })

  // Main dies right after its first match, while other claims are in flight.
  const played = Promise.all(racing.map((player) => player.play()))
  await Promise.any(racing.map((player) => player.matched))
  await main.kill()
  await Promise.all(partners.map((player, index) => player.play({ pool: waiting[index]?.userId })))
  await played

  const players = [...waiting, ...partners, ...racing]
  await allMatched(players)
  expect(matchErrors(players, await readMatches())).toEqual([])
})
