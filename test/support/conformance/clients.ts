import { join } from 'node:path'
import { compileCSharp, skipsCSharp } from './dotnet.ts'

/** The command of a studio's own driver, which replaces the built-in drivers. */
const CUSTOM_DRIVER = process.env['GAMEMESH_TEST_DRIVER']

export interface Client {
  readonly name: string
  /** True if one process of the driver can run several games. Starting a process costs more than most scenarios do. */
  readonly sharesProcess: boolean
  isSkipped(): boolean
  /** Builds the driver if necessary, and resolves to the command that starts it. */
  command(): Promise<readonly string[]>
}

const TYPESCRIPT: Client = {
  name: 'TypeScript',
  sharesProcess: true,
  isSkipped: () => false,
  command: async () => [
    process.execPath,
    '--import',
    new URL('react-native-globals.ts', import.meta.url).href,
    join(import.meta.dirname, 'driver.ts'),
  ],
}

export const CSHARP: Client = {
  name: 'C#',
  sharesProcess: true,
  isSkipped: skipsCSharp,
  command: () => compileCSharp('Driver', ['test/support/conformance/Driver.cs']),
}

export const CLIENTS: readonly Client[] = CUSTOM_DRIVER
  ? [
      {
        name: 'Your client',
        sharesProcess: false,
        isSkipped: () => false,
        command: async () => ['sh', '-c', `exec ${CUSTOM_DRIVER}`],
      },
    ]
  : [TYPESCRIPT, CSHARP]
