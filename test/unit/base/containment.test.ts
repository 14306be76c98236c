import { describe, expect, it } from '@jest/globals'
import { InvariantError } from '#src/base/errors.ts'
import { runGuarded, every } from '#src/base/runtime-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { recordingLogger } from '#support/recording-logger.ts'

const bug = () => {
  throw new TypeError('a bug')
}

describe('exception containment', () => {
  it('[BUG-1] logs the stack of an exception in a periodic task, and runs the task again', async () => {
    const { log, lines } = recordingLogger()
    const server = systemRuntime({ log })
    const { runtime, advance } = manualRuntime()
    let runs = 0
    const task = async () => (++runs === 2 ? bug() : undefined)
    const reporting = { ...runtime, reportError: (error: unknown) => server.reportError(error) }
    void every(reporting, new AbortController().signal, task, () => 1_000)
    await advance(3_500)
    expect(runs).toBe(4)
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([
      { level: 'error', error: 'a bug', stack: expect.stringContaining('containment.test.ts') },
    ])
  })

  it.each([
    ['synchronous', bug],
    ['asynchronous', async () => bug()],
  ])('[BUG-1] cleans up and reports the error when a %s handler throws', async (_kind, handler) => {
    const events: unknown[] = []
    runGuarded({ reportError: (error) => events.push(error) }, handler, () => events.push('closed'))
    await Promise.resolve()
    expect(events).toEqual(['closed', new TypeError('a bug')])
  })

  it('[BUG-1] rethrows a broken invariant, and rethrows every exception in the simulator', () => {
    const server = systemRuntime({ log: recordingLogger().log })
    expect(() => server.reportError(new InvariantError('broken'))).toThrow('broken')
    expect(() => runGuarded(manualRuntime().runtime, bug)).toThrow('a bug')
  })
})
