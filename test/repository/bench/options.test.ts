import { describe, expect, it } from '@jest/globals'
import { parseOptions } from '../../../bench/options.ts'

describe('the benchmark options', () => {
  it('select the parts, the rounds, their duration and the output file', () => {
    const args = ['--only', 'embedded', '--rounds', '3', '--seconds', '2', '--json', 'out.json']
    expect(parseOptions(args)).toMatchObject({ parts: ['embedded'], rounds: 3, seconds: 2, json: 'out.json' })
  })

  it('select a group of scenarios by its prefix', () => {
    expect(parseOptions(['--scenario', 'stall,play-stall'])).toMatchObject({
      scenarios: ['stall', 'play-stall-8', 'play-stall-20', 'play-stall-60'],
    })
  })

  it.each([
    [['--only', 'embedded,other'], '--only: unknown name "other"'],
    [['--scenario', 'stall,flood'], '--scenario: unknown name "flood"'],
    [['--rounds', '0'], '--rounds: "0" is not a positive integer'],
    [['--seconds', '1.5'], '--seconds: "1.5" is not a positive integer'],
  ])('reject %j', (args, message) => {
    expect(() => parseOptions(args)).toThrow(message)
  })
})
