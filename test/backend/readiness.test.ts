import { describe, expect, it } from '@jest/globals'
import type { RawRequest } from '../../src/platform/http/messages.ts'
import { StoreUnavailableError } from '../../src/backend/sessions/errors.ts'
import { send } from './api/fixture.ts'
import { newMain } from './composed-main.ts'

function newServer() {
  const { application, state, store, lines, advance } = newMain()
  const trouble: { reason?: Error | undefined } = {}
  const check = store.check.bind(store)
  store.check = async (deadline) => {
    if (trouble.reason) throw trouble.reason
    await check(deadline)
  }
  const told = () => lines.map(({ message }) => message).filter((message) => message.includes('ready'))
  const ready = (extras: Partial<RawRequest> = {}) => send(application, 'GET', '/ready', extras)
  return { state, store, advance, trouble, lines, told, ready }
}

describe('readiness', () => {
  it('[HTTP-29] a server is ready while its store can serve', async () => {
    const answer = await newServer().ready()
    expect([answer.status, answer.json]).toEqual([
      200,
      { status: 'ready', checks: { server: 'ok', store: 'ok' } },
    ])
  })

  it('[HTTP-29] a server that was asked to stop is not ready', async () => {
    const { state, ready } = newServer()
    state.isStopping = true
    const answer = await ready()
    expect([answer.status, answer.headers['retry-after'], answer.json]).toEqual([
      503,
      '1',
      { status: 'unready', checks: { server: 'is stopping', store: 'ok' } },
    ])
  })

  it.each([
    [499, []],
    [1_000, ['not ready: the store']],
  ])('[HTTP-29] a probe that gives up on the store after %d ms causes the lines %j', async (ms, expected) => {
    const { store, advance, ready, told } = newServer()
    store.check = (deadline) => new Promise((_resolve, reject) => deadline.onEnd(reject))
    const leave: (() => void)[] = []
    const answer = ready({ onClientGone: (gone) => void leave.push(gone) })
    await advance(0)
    await advance(ms)
    leave[0]?.()
    await answer
    expect(told()).toEqual(expected)
  })

  it('[HTTP-29] a server whose store cannot serve is not ready; the log has the reason, once for each change', async () => {
    const { trouble, ready, told, lines } = newServer()
    trouble.reason = new StoreUnavailableError('db-7.internal refuses the connection')
    for (let time = 0; time < 3; time++) {
      const answer = await ready()
      expect([answer.status, answer.json['checks']]).toEqual([
        503,
        { server: 'ok', store: 'does not answer' },
      ])
      expect(answer.body).not.toContain('db-7')
    }
    expect(told()).toEqual(['not ready: the store'])
    expect(lines.find(({ message }) => message.startsWith('not ready'))?.['error']).toContain('db-7.internal')
    trouble.reason = undefined
    expect((await ready()).status).toBe(200)
    expect((await ready()).status).toBe(200)
    expect(told()).toEqual(['not ready: the store', 'ready again: the store'])
  })
})
