import { expect, it } from '@jest/globals'
import { Deployment } from '../matches/deployment.ts'

const QUEUE = { name: 'duel' }
/** The rest of the 10 seconds is for the requests. */
const RESUME_MS = 9_900

it('[MATCH-37] matching resumes within 10 seconds after the matcher crashes, with the ticket that was waiting', async () => {
  const deployment = new Deployment()
  const a = await deployment.start('a', QUEUE)
  const b = await deployment.start('b', QUEUE)
  await deployment.advance(10_000)
  const readQueue = async () => (await a.send('GET /api/queues')).body.queues[0]
  const { name } = (await readQueue()).matcher
  const [matcher, survivor] = name.startsWith('a:') ? [a, b] : [b, a]
  const readStatus = async (userId: string) =>
    (await survivor.send(`GET /game/players/${userId}/ticket`)).body.status

  await survivor.send('PUT /game/players/ann/ticket', { queue: 'duel' })
  await deployment.advance(1_000)
  expect(await readQueue()).toMatchObject({ waiting: 1, matcher: { name } })

  matcher.crash()
  await survivor.send('PUT /game/players/bob/ticket', { queue: 'duel' })
  // Without a socket, a ticket stays in the queue only for 10 seconds after a request.
  expect(await readStatus('ann')).toBe('waiting')
  await deployment.advance(RESUME_MS)

  expect([await readStatus('ann'), await readStatus('bob')]).toEqual(['matched', 'matched'])
})
