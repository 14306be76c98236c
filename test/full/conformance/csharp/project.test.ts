import { cpSync, globSync, mkdirSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { ROOT } from '#support/project-files.ts'
import { runDotnet } from '#support/conformance/dotnet.ts'

it('[CLIENT-17] `dotnet build` builds the C# client without any NuGet package', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-csproj-'))
  const [project, empty] = [join(folder.path, 'csharp'), join(folder.path, 'empty')]
  // Building a copy keeps `bin` and `obj` out of the repository.
  cpSync(join(ROOT, 'packages/csharp'), project, { recursive: true })
  mkdirSync(empty)
  // An empty folder is the only package source, and the package cache is new.
  const offline = ['--source', empty, `-p:RestorePackagesPath=${join(folder.path, 'packages')}`]
  await runDotnet(
    ['build', 'Gamemesh.csproj', '--disable-build-servers', '-o', join(folder.path, 'out'), ...offline],
    project,
  )
  expect(globSync('out/*.dll', { cwd: folder.path })).toEqual([join('out', 'Gamemesh.dll')])
})
