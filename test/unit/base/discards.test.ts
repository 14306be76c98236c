import { expect, it } from '@jest/globals'
import { createDiscardReporter } from '#src/base/discards.ts'
import { recordingLogger } from '#support/recording-logger.ts'

it('[UPG-1] counts every discard, and logs each kind at most once a minute', () => {
  const counted: string[] = []
  const { log, lines } = recordingLogger()
  let nowMs = 0
  const report = createDiscardReporter((kind) => counted.push(kind), log, { monotonicNowMs: () => nowMs })

  report('offer')
  report('offer')
  report('match')
  nowMs = 60_000
  report('offer')

  expect(counted).toEqual(['offer', 'offer', 'match', 'offer'])
  expect(lines.map((line) => JSON.parse(line).kind)).toEqual(['offer', 'match', 'offer'])
})
