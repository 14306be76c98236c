import { setImmediate as endOfTurn } from 'node:timers/promises'
import { beforeEach, describe, expect, it } from '@jest/globals'
import type { Statement } from '../../../../src/backend/storage/cassandra/cql.ts'
import { JointWrites } from '../../../../src/backend/storage/cassandra/joint-writes.ts'

const ROWS_PER_REQUEST = 10
const MANY = 100

describe('joint writes', () => {
  /** The rows of each request, and what answers it. */
  let requests: { readonly rows: readonly string[]; answer: (error?: Error) => void }[]
  let writes: JointWrites

  beforeEach(() => {
    requests = []
    const send = (rows: readonly Statement[]) =>
      new Promise<void>((resolve, reject) => {
        const answer = (error?: Error) => (error ? reject(error) : resolve())
        requests.push({ rows: rows.map(({ query }) => query), answer })
      })
    writes = new JointWrites(send, () => endOfTurn())
  })

  const write = (...rows: string[]) => writes.write(rows.map((query) => ({ query, params: [] })))
  const answerAll = async (error?: Error) => {
    for (const { answer } of requests.splice(0)) answer(error)
    await endOfTurn()
    await endOfTurn()
  }

  it('[CAS-40] a write on an idle system is sent by itself and at once', async () => {
    const written = write('a', 'b')
    await endOfTurn()
    expect(requests.map(({ rows }) => rows)).toEqual([['a', 'b']])
    await answerAll()
    await written
  })

  it('[CAS-40] under load one request carries the rows of several writes, in their order and a bounded number', async () => {
    const names = Array.from({ length: MANY }, (_, index) => `row ${index}`)
    const written = names.map((name) => write(name))
    const sent: string[][] = []
    while (sent.flat().length < MANY) {
      await endOfTurn()
      sent.push(...requests.map(({ rows }) => [...rows]))
      await answerAll()
    }
    await Promise.all(written)
    expect(sent.flat()).toEqual(names)
    expect(Math.max(...sent.map((rows) => rows.length))).toBe(ROWS_PER_REQUEST)
  })

  it('[CAS-40] while requests are under way, writes wait until they fill one or an answer comes', async () => {
    const written: Promise<void>[] = []
    const writeNext = async (names: readonly string[]) => {
      written.push(...names.map((name) => write(name)))
      await endOfTurn()
      return requests.length
    }
    for (const name of ['a', 'b', 'c', 'd']) await writeNext([name])
    expect(await writeNext(['e'])).toBe(4)
    expect(await writeNext(Array.from({ length: ROWS_PER_REQUEST }, (_, index) => `row ${index}`))).toBe(5)
    for (const { answer } of requests.splice(0, 2)) answer()
    await endOfTurn()
    expect(requests.at(-1)?.rows).toEqual(['row 9'])
    await answerAll()
    await Promise.all(written)
  })

  it('[CAS-40] a row that cannot be written fails its own write only', async () => {
    const outcomes = ['good', 'bad', 'fine'].map((name) =>
      write(name).then(
        () => `${name} written`,
        (error: Error) => error.message,
      ),
    )
    await endOfTurn()
    await answerAll(new Error('two replicas are down'))
    expect(requests.map(({ rows }) => rows)).toEqual([['good'], ['bad'], ['fine']])
    for (const { rows, answer } of requests) answer(rows[0] === 'bad' ? new Error('still down') : undefined)
    expect(await Promise.all(outcomes)).toEqual(['good written', 'still down', 'fine written'])
  })
})
