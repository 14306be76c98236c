import { expect, it } from '@jest/globals'
import { readProjectFile } from '#support/project-files.ts'

it('the C# README shows the Bot sample, which the deep tests run', () => {
  const program = readProjectFile('packages/csharp/Samples~/Bot/Program.cs')
  expect(readProjectFile('packages/csharp/README.md')).toContain(program)
})
