import { setImmediate as endOfTurn } from 'node:timers/promises'
import { beforeEach, describe, expect, it } from '@jest/globals'
import type { Statement } from '#src/backend/storage/cassandra/connection/statement.ts'
import { WriteBatcher } from '#src/backend/storage/cassandra/connection/write-batcher.ts'

const MAX_BATCH_ROWS = 10
const MANY = 100

describe('the write batcher', () => {
  /** The rows in each request, and a function that completes the request. */
  let requests: { readonly rows: readonly string[]; respond: (error?: Error) => void }[]
  let writes: WriteBatcher
  let endDelay: () => void

  beforeEach(() => {
    requests = []
    const send = (rows: readonly Statement[]) =>
      new Promise<void>((resolve, reject) => {
        const respond = (error?: Error) => (error ? reject(error) : resolve())
        requests.push({ rows: rows.map(({ query }) => query), respond })
      })
    writes = new WriteBatcher(
      send,
      () => endOfTurn(),
      () => new Promise((resolve) => (endDelay = resolve)),
    )
  })

  const write = (...rows: string[]) => writes.write(rows.map((query) => ({ query, params: [] })))
  const respondToAll = async (error?: Error) => {
    for (const { respond } of requests.splice(0)) respond(error)
    await endOfTurn()
    await endOfTurn()
  }

  it('sends a write immediately when the system is idle', async () => {
    const written = write('a', 'b')
    await endOfTurn()
    expect(requests.map(({ rows }) => rows)).toEqual([['a', 'b']])
    await respondToAll()
    await written
  })

  it('combines a limited number of writes into one request under load, preserving their order', async () => {
    const names = Array.from({ length: MANY }, (_, index) => `row ${index}`)
    const written = names.map((name) => write(name))
    const sent: string[][] = []
    while (sent.flat().length < MANY) {
      await endOfTurn()
      sent.push(...requests.map(({ rows }) => [...rows]))
      await respondToAll()
    }
    await Promise.all(written)
    expect(sent.flat()).toEqual(names)
    expect(Math.max(...sent.map((rows) => rows.length))).toBe(MAX_BATCH_ROWS)
  })

  it('delays writes while requests are in flight, until a batch is full or a response arrives', async () => {
    const written: Promise<void>[] = []
    const writeNext = async (names: readonly string[]) => {
      written.push(...names.map((name) => write(name)))
      await endOfTurn()
      return requests.length
    }
    for (const name of ['a', 'b', 'c', 'd']) await writeNext([name])
    expect(await writeNext(['e'])).toBe(4)
    expect(await writeNext(Array.from({ length: MAX_BATCH_ROWS }, (_, index) => `row ${index}`))).toBe(5)
    for (const { respond } of requests.splice(0, 2)) respond()
    await endOfTurn()
    expect(requests.at(-1)?.rows).toEqual(['row 9'])
    await respondToAll()
    await Promise.all(written)
  })

  it('does not delay a partial batch for slow requests to another site', async () => {
    const written: Promise<void>[] = []
    for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
      written.push(write(name))
      await endOfTurn()
    }
    endDelay()
    await endOfTurn()
    expect(requests.map(({ rows }) => rows)).toEqual([['a'], ['b'], ['c'], ['d'], ['e', 'f']])
    await respondToAll()
    await Promise.all(written)
  })

  it('fails only the affected write when a row cannot be written', async () => {
    const outcomes = ['good', 'bad', 'fine'].map((name) =>
      write(name).then(
        () => `${name} written`,
        (error: Error) => error.message,
      ),
    )
    await endOfTurn()
    await respondToAll(new Error('two replicas are down'))
    expect(requests.map(({ rows }) => rows)).toEqual([['good'], ['bad'], ['fine']])
    for (const { rows, respond } of requests) respond(rows[0] === 'bad' ? new Error('still down') : undefined)
    expect(await Promise.all(outcomes)).toEqual(['good written', 'still down', 'fine written'])
  })
})
