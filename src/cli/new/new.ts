import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { basename, join, resolve, win32 } from 'node:path'
import { type Command, runCommand } from '../flags.ts'
import { onStopSignals } from '../signals.ts'
import { CommandError, EXIT_OK, EXIT_USAGE, printNotice, shellQuote } from '../terminal.ts'
import { writeProject } from './write-project.ts'

const NEW = {
  name: 'new',
  description:
    'Creates a game in a new or empty folder, with rules, a page, tests, a server and Docker files.',
  args: 'DIR',
  flags: {},
  notes: 'docs/start/tutorial.md shows how to change and deploy the game.',
} satisfies Command

export function newProject(argv: readonly string[]): Promise<number> {
  return runCommand(NEW, argv, ({ args: [dir = ''] }) => {
    const folder = resolve(dir)
    if (existsSync(folder) && !isEmptyFolder(folder))
      throw new CommandError(`${folder} exists and is not an empty folder; choose another path`, EXIT_USAGE)

    printNotice(`creating a game in ${folder}`)
    createProject(folder)

    process.stdout.write(`Your game is ready. To play it, run:\n\n  ${nextCommands(dir).join('\n  ')}\n`)
    return EXIT_OK
  })
}

/** Returns the commands that start the new game in `dir`. */
export function nextCommands(dir: string, platform = process.platform): string[] {
  if (platform !== 'win32') return [`cd ${shellQuote(dir, platform)} && npm install`, 'npm run dev']

  // In cmd.exe, `cd` does not switch to another drive. Windows PowerShell has no `&&`.
  const enter = /^[a-z]:/i.test(dir) ? 'pushd' : 'cd'
  return [`${enter} ${shellQuote(win32.normalize(dir), platform)}`, 'npm install', 'npm run dev']
}

function isEmptyFolder(path: string): boolean {
  return statSync(path).isDirectory() && readdirSync(path).length === 0
}

/** Creates either the whole project or nothing. */
function createProject(folder: string): void {
  const firstCreated = mkdirSync(folder, { recursive: true })
  const staging = mkdtempSync(join(folder, '.gamemesh-'))
  const ignore = () => {}
  // With a listener, Ctrl-C kills only the child process that builds the packages, so the cleanup runs.
  const removeListeners = onStopSignals(ignore, ignore)

  try {
    writeProject(staging, basename(folder))
    for (const name of readdirSync(staging)) renameSync(join(staging, name), join(folder, name))
    rmSync(staging, { recursive: true })
  } catch (error) {
    rmSync(firstCreated ?? staging, { recursive: true, maxRetries: 3 })
    printNotice('the game was not created')
    throw error
  } finally {
    removeListeners()
  }
}
