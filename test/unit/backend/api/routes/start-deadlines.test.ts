import { describe, expect, it } from '@jest/globals'
import { OverloadedError } from '#src/base/errors.ts'
import { fixture, post, REQUEST_TIMEOUT_MS } from '#support/backend/api-fixture.ts'

const forwarded = (deadlineMs: string) => ({
  'gamemesh-forwarded': 'main',
  'gamemesh-deadline-ms': deadlineMs,
})

describe('the deadline of a start request', () => {
  it.each([
    ['is the request timeout by default', {}, REQUEST_TIMEOUT_MS],
    ['can be shortened by a forwarding server', forwarded('250'), 250],
    ['is at least 100 ms', forwarded('1'), 100],
    ['cannot be extended', forwarded('999999'), REQUEST_TIMEOUT_MS],
    ['cannot be set by a client', { 'gamemesh-deadline-ms': '250' }, REQUEST_TIMEOUT_MS],
    ['ignores zero', forwarded('0'), REQUEST_TIMEOUT_MS],
    ['ignores a malformed value', forwarded('1e9'), REQUEST_TIMEOUT_MS],
  ])('[HTTP-17] %s', async (_what, headers, expectedMs) => {
    const { app, fakes } = fixture()
    let remainingMs = 0
    fakes.handleStart = async ({ context }) => {
      remainingMs = context.deadline.remainingMs()
      throw new OverloadedError('full')
    }
    await post(app, '/game/start', { user_id: 'u' }, headers)
    expect(remainingMs).toBe(expectedMs)
  })
})
