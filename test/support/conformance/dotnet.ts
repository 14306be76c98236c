// Builds C# with the SDK's compiler instead of MSBuild, which is faster and needs nothing from NuGet.
import { execFile, execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, globSync, mkdtempSync, renameSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { errorMessage } from '#src/base/errors.ts'
import { TEST_FOLDER } from '../cassandra/own.ts'
import { ROOT } from '../project-files.ts'

const MIN_SDK_VERSION = 8
const TIMEOUT_MS = 300_000
const LIBRARY = 'Gamemesh.dll'

const DOTNET_ENV = {
  // Without this setting, .NET needs the ICU libraries.
  DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: '1',
  DOTNET_CLI_TELEMETRY_OPTOUT: '1',
  DOTNET_NOLOGO: '1',
}

type Sdk = { readonly ok: true; readonly folder: string; readonly major: number }
type SdkSearch = Sdk | { readonly ok: false; readonly reason: string }

let search: SdkSearch | undefined

/** Finds the newest SDK of the `dotnet` on PATH. */
export function findSdk(): SdkSearch {
  if (search) return search
  try {
    const list = execFileSync('dotnet', ['--list-sdks'], { encoding: 'utf8', timeout: TIMEOUT_MS })
    const [, version = '0', sdks = ''] = [...list.matchAll(/^(\S+) \[(.+)\]/gm)].at(-1) ?? []
    const major = Number.parseInt(version)
    if (major < MIN_SDK_VERSION) throw new Error(`no SDK of version ${MIN_SDK_VERSION} or later is installed`)
    search = { ok: true, folder: join(sdks, version), major }
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    search = { ok: false, reason: isMissing ? 'not found on PATH' : errorMessage(error) }
  }
  return search
}

/** In CI, a missing SDK fails the C# tests instead of skipping them. */
export function skipsCSharp(): boolean {
  return !findSdk().ok && !process.env['CI']
}

/**
 * Compiles a program that uses the C# client, once per test run and `name`. Resolves to the command that runs the
 * program. Paths are relative to the repository, and `flags` are passed to the compiler.
 */
export async function compileCSharp(
  name: string,
  sourceFiles: readonly string[],
  flags: readonly string[] = [],
): Promise<string[]> {
  const library = await compileLibrary()
  const folder = await buildOnce(`program-${name}`, async (output) => {
    const { folder: sdk, major } = requireSdk()
    const packs = join(sdk, '../../packs/Microsoft.NETCore.App.Ref')
    const [pack] = globSync(`${major}.*/ref/net${major}.0`, { cwd: packs })
    if (!pack) throw new Error(`${packs} has no reference assemblies for .NET ${major}.`)
    const references = globSync('*.dll', { cwd: join(packs, pack) }).map((file) => join(packs, pack, file))
    await csc([`-out:${join(output, `${name}.dll`)}`, ...flags], [library, ...references], sourceFiles)
    copyFileSync(library, join(output, LIBRARY))
    const runtimeOptions = {
      framework: { name: 'Microsoft.NETCore.App', version: `${major}.0.0` },
      configProperties: {
        'System.Globalization.Invariant': true,
        'System.Runtime.TieredPGO': false,
        // By default, idle threads spin, which takes the CPU from the servers.
        'System.Threading.ThreadPool.UnfairSemaphoreSpinLimit': 0,
      },
    }
    writeFileSync(join(output, `${name}.runtimeconfig.json`), JSON.stringify({ runtimeOptions }))
  })
  return ['dotnet', join(folder, `${name}.dll`)]
}

/** Compiles the client as C# 9 against .NET Standard 2.0 alone, so that any newer API is an error. */
async function compileLibrary(): Promise<string> {
  const folder = await buildOnce('library', (output) =>
    csc(
      [
        '-target:library',
        '-langversion:9',
        '-warnaserror',
        `-doc:${join(output, 'Gamemesh.xml')}`,
        `-out:${join(output, LIBRARY)}`,
      ],
      [join(requireSdk().folder, 'ref/netstandard.dll')],
      globSync('packages/csharp/Runtime/**/*.cs', { cwd: ROOT }),
    ),
  )
  return join(folder, LIBRARY)
}

/** Two workers can build concurrently, so each uses a separate folder. The first to finish renames its folder. */
async function buildOnce(name: string, build: (output: string) => Promise<void>): Promise<string> {
  const runFolder = process.env[TEST_FOLDER]
  if (!runFolder) throw new Error(`${TEST_FOLDER} is not set. Run this code through Jest.`)
  const folder = join(runFolder, `csharp-${name}`)
  if (existsSync(folder)) return folder
  const output = mkdtempSync(`${folder}-`)
  await build(output)
  try {
    renameSync(output, folder)
  } catch (error) {
    if (!existsSync(folder)) throw error
  }
  return folder
}

function csc(flags: readonly string[], references: readonly string[], sources: readonly string[]) {
  return runDotnet([
    join(requireSdk().folder, 'Roslyn/bincore/csc.dll'),
    '-nologo',
    '-noconfig',
    '-nostdlib',
    '-nullable:enable',
    ...flags,
    ...references.map((path) => `-reference:${path}`),
    ...sources.map((path) => resolve(ROOT, path)),
  ])
}

/** Runs `dotnet`. If it fails, the error has its output. */
export async function runDotnet(args: readonly string[], cwd = ROOT): Promise<void> {
  const options = { cwd, env: { ...process.env, ...DOTNET_ENV }, timeout: TIMEOUT_MS }
  await promisify(execFile)('dotnet', args, options).catch((error: Error & { stdout?: string }) => {
    // The compiler prints its errors to standard output.
    throw new Error(`dotnet failed:\n${error.stdout || error.message}`)
  })
}

function requireSdk(): Sdk {
  const sdk = findSdk()
  if (!sdk.ok) throw new Error(`Cannot build C# without dotnet: ${sdk.reason}`)
  return sdk
}
