import { expect, it, jest } from '@jest/globals'
import { followLog } from '#src/client/follow-log.ts'

it('reports nothing if the signal aborts after the last earlier entry', async () => {
  const stopped = new AbortController()
  const onChange = jest.fn()
  const match = {
    on: () => () => {},
    async *readLog() {
      yield { data: 'secret', stateVersion: 1, nowMs: 0 }
      stopped.abort()
    },
  }

  await followLog(match as never, onChange, stopped.signal)
  expect(onChange).not.toHaveBeenCalled()
})
