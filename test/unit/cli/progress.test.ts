import { afterEach, describe, expect, it, jest } from '@jest/globals'
import { Progress } from '#src/cli/progress.ts'

const stderr = process.stderr
const wasTerminal = Object.getOwnPropertyDescriptor(stderr, 'isTTY')
const hadColumns = Object.getOwnPropertyDescriptor(stderr, 'columns')

function restore(name: string, before: PropertyDescriptor | undefined): void {
  if (before) Object.defineProperty(stderr, name, before)
  else Reflect.deleteProperty(stderr, name)
}

afterEach(() => {
  jest.restoreAllMocks()
  restore('isTTY', wasTerminal)
  restore('columns', hadColumns)
})

/** Returns the output of a task that takes 20 seconds. */
function written(isTerminal: boolean, logWhenNotTty: boolean, knowsTotal = true): string[] {
  Object.defineProperty(stderr, 'isTTY', { configurable: true, value: isTerminal })
  Object.defineProperty(stderr, 'columns', { configurable: true, value: 50 })
  const write = jest.spyOn(stderr, 'write').mockReturnValue(true)
  let nowMs = 1000
  const progress = new Progress('', { logWhenNotTty, nowMs: () => nowMs })
  for (let step = 0; step <= 1000; step++) {
    progress.show(knowsTotal ? step / 1000 : undefined, '3d batched: clients at work')
    nowMs += 20
  }
  progress.end()
  return write.mock.calls.map(([text]) => String(text))
}

describe('the progress bar', () => {
  it.each([true, false])('shows only the label if the total is unknown (terminal: %s)', (isTerminal) => {
    const output = written(isTerminal, true, false).join('')
    expect(output).toContain('clients at work')
    expect(output).not.toContain('%')
  })

  it('redraws one line that fits the terminal, and clears it at the end', () => {
    const lines = written(true, true)
    expect(lines.length).toBeGreaterThan(100)
    expect(lines.at(-2)).toBe(`\r[${'#'.repeat(30)}] 100% 3d batched:\x1b[K`)
    expect(lines.at(-1)).toBe('\r\x1b[K')
    expect(lines.join('')).not.toContain('\n')
  })

  it('logs occasional lines or stays silent without a terminal', () => {
    expect(written(false, true)).toEqual(
      [25, 50, 75, 100].map((share) => `gamemesh: ${share}% 3d batched: clients at work\n`),
    )
    jest.restoreAllMocks()
    expect(written(false, false)).toEqual([])
  })
})
