import { mock } from 'node:test'
import { EXIT_STATUS_HELP } from '../../src/cli/api/output.ts'
import { TARGET_FLAGS } from '../../src/cli/api/target.ts'
import { flagLines } from '../../src/cli/flags.ts'
import { runCli } from '../../src/cli/run-cli.ts'
import { blocks, code, codeBlock, linkPages } from './markdown.ts'

/** The commands of these groups have their own pages under docs/gossip, so they get only their summaries. */
const SUMMARIZED_GROUPS = ['Gossip', 'Simulate and test']

/** Follows `gamemesh --help` to every command and subcommand. */
export async function commands(): Promise<string> {
  const sections: string[] = []
  for (const [, group = '', list = ''] of (await help('')).matchAll(/^(.+):\n((?: {2}[a-z ].*\n)+)/gm)) {
    sections.push(`## ${group}`)
    for (const [name, summary] of listedCommands(list))
      sections.push(
        SUMMARIZED_GROUPS.includes(group)
          ? blocks(heading(name), toSentence(summary), codeBlock('text', `gamemesh ${name} --help`))
          : await describe(name),
      )
  }
  return blocks(...sections)
}

async function describe(name: string): Promise<string> {
  const text = await help(name)
  const subcommands = listedCommands(/^Commands:\n((?:.+\n)+)/m.exec(text)?.[1] ?? '')
  if (subcommands.length > 0) {
    const sections = [heading(name)]
    for (const [subcommand] of subcommands) sections.push(`#${await describe(`${name} ${subcommand}`)}`)
    return blocks(...sections)
  }

  // The introduction of the page explains these once.
  const specific = text.replace(`\n${flagLines(TARGET_FLAGS)}`, '').replace(EXIT_STATUS_HELP, '')
  const [description = '', usage = '', notes = ''] = specific.split(/^Usage: (.+\n(?:\n| .*\n)*)/m)
  return blocks(heading(name), prose(description), codeBlock('text', usage.trim()), prose(notes))
}

function listedCommands(list: string): Array<readonly [name: string, summary: string]> {
  const entries = list.replaceAll(/\n {3,}/g, ' ').matchAll(/^ {2}([a-z-]+) +(.+)/gm)
  return [...entries].map(([, name = '', summary = '']) => [name, summary])
}

/** Runs the command in this process, because a process for each command would take many seconds. */
async function help(command: string): Promise<string> {
  const write = mock.method(process.stdout, 'write', () => true)
  const status = await runCli(`${command} --help`.trim().split(' '))
  const text = write.mock.calls.map((call) => String(call.arguments[0])).join('')
  write.mock.restore()
  if (status !== 0) throw new Error(`"gamemesh ${command} --help" exited with ${status}`)
  return text
}

function heading(name: string): string {
  return `### ${code(`gamemesh ${name}`)}`
}

function toSentence(summary: string): string {
  return prose(`${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`)
}

/** Help puts commands in quotes, and leaves flags and variables unmarked. */
function prose(text: string): string {
  return linkPages(text.trim()).replaceAll(/"([^"]+)"|--[a-z-]+|[A-Z]+_[A-Z_]+/g, (found, quoted?: string) =>
    code(quoted ?? found),
  )
}
