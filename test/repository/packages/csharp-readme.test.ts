import { expect, it } from '@jest/globals'
import { readProjectFile } from '../tidy/project-files.ts'

it.each(['Bot', 'Cards'])('the C# README shows the %s sample, which the deep tests run', (sample) => {
  const program = readProjectFile(`packages/csharp/Samples~/${sample}/Program.cs`)
  expect(readProjectFile('packages/csharp/README.md')).toContain(program)
})
