import { describe, expect, it } from '@jest/globals'
import { onStopSignals } from '#src/cli/signals.ts'

describe('the stop signal handler', () => {
  it('[CLI-8] counts several signals from the same Ctrl-C as one', () => {
    const countListeners = () => [process.listenerCount('SIGINT'), process.listenerCount('SIGTERM')]
    const before = countListeners()
    let nowMs = 0
    const calls: string[] = []
    const stopListening = onStopSignals(
      () => calls.push('first'),
      () => calls.push('again'),
      () => nowMs,
    )
    process.emit('SIGINT')
    nowMs = 100
    process.emit('SIGINT')
    process.emit('SIGTERM')
    expect(calls).toEqual(['first'])
    nowMs = 2000
    process.emit('SIGINT')
    expect(calls).toEqual(['first', 'again'])
    stopListening()
    expect(countListeners()).toEqual(before)
  })
})
