import { runStdioNode } from '../../lab/maelstrom/node/stdio-node.ts'
import { findVariant, WORKLOADS } from '../../lab/maelstrom/workloads/workloads.ts'
import { text } from '../../platform/config/parsers.ts'
import { type Command, runCommand, UsageError } from '../flags.ts'
import { EXIT_FAILED, EXIT_OK, printNotice } from '../terminal.ts'

const MAELSTROM = {
  name: 'maelstrom',
  description: `Runs one node of a challenge: it reads messages from standard input and writes its own to standard output, as JSON
lines in the Maelstrom protocol. A test bench starts it; "gamemesh glomers" is one. Maelstrom itself takes it like this:

  ./maelstrom test -w echo --bin <this project>/bin/gamemesh.js --node-count 1 --time-limit 10 -- maelstrom echo`,
  args: '[WORKLOAD]',
  flags: {
    variant: {
      placeholder: 'NAME',
      parse: text,
      description: 'which of our programs (default: the one marked below)',
    },
  },
} satisfies Command

/** `gamemesh maelstrom`: a node of a workload for any bench that speaks the Maelstrom protocol. */
export function maelstrom(argv: readonly string[]): Promise<number> {
  const help = { ...MAELSTROM, notes: `Workloads, and our programs (variants) for them:\n${workloadList()}` }
  return runCommand(help, argv, ({ flags, args }) => {
    const [workload] = args
    if (workload === undefined) throw new UsageError('the workload is missing; "maelstrom list" lists them')
    if (workload === 'list') {
      process.stdout.write(`${workloadList()}\n`)
      return EXIT_OK
    }
    return runNode(workload, flags.variant)
  })
}

async function runNode(workload: string, variant: string | undefined): Promise<number> {
  const found = findVariant(workload, variant)
  if (!found.ok) throw new UsageError(found.message)
  process.stdout.once('error', (error) => {
    // The bench that started this node is gone.
    printNotice(`standard output cannot be written: ${error.message}`)
    process.exit(EXIT_FAILED)
  })
  // The node goes on answering when its log is not read.
  process.stderr.on('error', () => undefined)
  await runStdioNode(await found.load(), {
    input: process.stdin,
    // Writes whole lines synchronously, so no message is cut or lost when the process ends.
    write: (line) => void process.stdout.write(line),
    log: (line) => void process.stderr.write(`${line}\n`),
    // Differs between the nodes of a machine and between the starts of a node.
    seed: Math.floor(Math.random() * Number.MAX_SAFE_INTEGER),
  })
  return EXIT_OK
}

export function workloadList(indent = ''): string {
  return Object.entries(WORKLOADS)
    .flatMap(([name, { variants, defaultVariant }]) => [
      `${indent}${name}`,
      ...Object.entries(variants).map(
        ([variant, description]) =>
          `${indent}  ${variant.padEnd(18)}${description}${variant === defaultVariant ? ' (default)' : ''}`,
      ),
    ])
    .join('\n')
}
