import { execFile } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import type { CliResult } from './cli.ts'
import { readProjectFile } from './project-files.ts'
import { ENTRY } from './server-process.ts'

/** Returns the page's first code block that contains the text. */
export function documentedCommands(page: string, text: string): string {
  const blocks = readProjectFile(page).matchAll(/^```.*\n([^]*?)^```/gm)
  const found = blocks.map(([, block = '']) => block).find((block) => block.includes(text))
  if (found === undefined) throw new Error(`${page} has no command with ${text}`)
  return found
}

/**
 * Runs commands as if a reader had pasted them, so a failure does not stop them unless they say so.
 * `programs` maps the name of each stand-in to its shell script.
 */
export function pasteCommands(
  commands: string,
  folder: string,
  programs: Readonly<Record<string, string>> = {},
): Promise<CliResult> {
  const bin = join(folder, 'bin')
  const gamemesh = `exec '${process.execPath}' '${ENTRY}' "$@"`
  const scripts = { gamemesh, 'gamemesh.js': gamemesh, npx: 'exec "$@"', ...programs }
  mkdirSync(bin, { recursive: true })
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })

  const { PATH, NODE_COMPILE_CACHE } = process.env
  const env = { PATH: bin + delimiter + PATH, HOME: join(folder, 'home'), NODE_COMPILE_CACHE }
  return new Promise((resolve) => {
    execFile('sh', ['-c', commands], { cwd: folder, env }, (error, stdout, stderr) =>
      resolve({ status: error ? Number(error.code ?? 1) : 0, stdout, stderr }),
    )
  })
}
