// Finds and removes the records that are damaged, or that only a newer version can read. Servers can keep running.
import type { ServerConfig } from '../backend/config/server-config.ts'
import type { Finding } from '../backend/storage/cassandra/checks/findings.ts'
import { errorMessage } from '../base/errors.ts'
import type { UnreadableRecord } from '../backend/storage/transfer.ts'
import { runSubcommand, subcommand } from './api/subcommands.ts'
import { findCluster } from './find-cluster.ts'
import type { Command } from './flags.ts'
import { CommandError, EXIT_OK, printable, printNotice, SHELL_COMMAND } from './terminal.ts'
import { withTransferStore } from './transfer/stopped-store.ts'

const LIST = {
  name: 'records list',
  description: 'Lists the stored records that this version cannot read.',
  flags: {},
  notes: 'It reads the whole store, and changes nothing.',
} satisfies Command

const list = subcommand(LIST, async () => {
  const { count } = await scan(findCluster(), ({ name }) => void process.stdout.write(`${name}\n`))
  printNotice(`found ${countUnreadable(count)}`)
  return EXIT_OK
})

const REMOVE = {
  name: 'records remove',
  description: 'Deletes records that this version cannot read.',
  args: 'NAME …',
  flags: {},
  notes:
    'A name comes from "records list". The name of a table, such as "matches", selects all of its unreadable records. ' +
    'A readable record is never deleted. Do not delete what a newer version wrote if you plan to return to that version.',
} satisfies Command

const remove = subcommand(REMOVE, async ({ args: names }) => {
  const unmatched = new Set(names)
  await scan(findCluster(), async (record) => {
    const selectors = names.filter((name) => `${record.name}/`.startsWith(`${name}/`))
    if (selectors.length === 0) return

    for (const name of selectors) unmatched.delete(name)
    if (await record.remove()) process.stdout.write(`removed ${record.name}\n`)
    else printNotice(`skipped ${record.name}, which has just changed; check "${SHELL_COMMAND} records list"`)
  })

  if (unmatched.size === 0) return EXIT_OK
  throw new CommandError(
    `no unreadable record is named ${printable([...unmatched].join(' or '))}; "${SHELL_COMMAND} records list" prints the names`,
  )
})

export function records(argv: readonly string[]): Promise<number> {
  return runSubcommand('records', { list, remove }, argv)
}

/** The part of `gamemesh doctor` that looks for unreadable records. */
export async function checkRecords(config: ServerConfig, limitMs: number): Promise<Finding> {
  const listCommand = `"${SHELL_COMMAND} records list"`
  let example: string | undefined
  try {
    const { count, isComplete } = await scan(config, ({ name }) => void (example ??= name), limitMs)
    if (count > 0)
      return {
        severity: 'error',
        message: `found ${countUnreadable(count)} (${count === 1 ? '' : 'such as '}${example})`,
        remedy: `if a newer version wrote them, deploy that version; otherwise, run ${listCommand}, and then "${SHELL_COMMAND} records remove NAME"`,
      }
    if (isComplete) return { severity: 'ok', message: 'every stored record is readable' }
    return {
      severity: 'note',
      message: 'the search for unreadable records reached its time limit without finding any',
      remedy: `to search the whole store, run ${listCommand}`,
    }
  } catch (error) {
    return { severity: 'note', message: 'the stored records were not checked', remedy: errorMessage(error) }
  }
}

export function countUnreadable(count: number): string {
  return `${count.toLocaleString('en-US')} unreadable ${count === 1 ? 'record' : 'records'}`
}

function scan(
  config: ServerConfig,
  visit: (record: UnreadableRecord) => void | Promise<void>,
  limitMs = Infinity,
) {
  return withTransferStore(config, 'inspect', async (store) => {
    const endsAtMs = performance.now() + limitMs
    let count = 0
    for await (const record of store.inspect()) {
      if (record.kind === 'unreadable') {
        count += 1
        await visit(record)
      }
      if (performance.now() > endsAtMs) return { count, isComplete: false }
    }
    return { count, isComplete: true }
  })
}
