import { describe, expect, it } from '@jest/globals'
import { readProject, readProjectFile } from '#support/project-files.ts'
import { parseRuleIds, findSpecErrors } from './spec.ts'

const tests = new Map(
  [...readProject('test/**/*.ts')].filter(([path]) => path !== 'test/repository/tidy/spec.test.ts'),
)

describe('test/SPEC.md', () => {
  it('has rules', () => {
    expect(parseRuleIds(readProjectFile('test/SPEC.md')).length).toBeGreaterThan(0)
  })

  it('has unique rule IDs, each cited by a test, and tests cite no unknown IDs', () => {
    expect(findSpecErrors(readProjectFile('test/SPEC.md'), tests)).toEqual({
      duplicates: [],
      untested: [],
      unknown: [],
    })
  })
})

describe('the rule check', () => {
  it('finds untested, unknown and duplicate rules', () => {
    const spec = '- **SES-1** One.\n- **SES-2** Two.\n- **SES-2** Again.\nText about **SES-9**.\n'
    const files = new Map([
      ['test/a.test.ts', `it('[SES-1, REG-4] works', f)\n// [SES-2] in a comment counts for nothing\n`],
      ['test/b.test.ts', 'it(`[HTTP-7] ${x}`, f)\nit("RFC-9457 is no rule", f)'],
    ])
    expect(findSpecErrors(spec, files)).toEqual({
      duplicates: ['SES-2'],
      untested: ['SES-2', 'SES-2'],
      unknown: ['REG-4 in test/a.test.ts', 'HTTP-7 in test/b.test.ts'],
    })
  })
})
