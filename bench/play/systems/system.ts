import { join } from 'node:path'
import { SERVER_V8_FLAGS } from '../../../src/cli/v8-flags.ts'
import { eventually } from '../../../test/support/eventually.ts'
import { freePorts } from '../../../test/support/ports.ts'
import { ServerProcess } from '../../../test/support/server-process.ts'
import { USAGE_FLAGS } from '../../server-usage.ts'
import type { Table } from '../table.ts'

export interface System {
  readonly name: string
  readonly server: ServerProcess
  /** Connects two new players, and starts their match. */
  readonly openTable: () => Promise<Table>
}

/** The stack stops the server and its clients. */
export type StartSystem = (directory: string, stack: AsyncDisposableStack) => Promise<System>

/** Runs a script in this folder with the same Node flags as a Gamemesh server. */
export async function startScript(
  name: string,
  folder: string,
  stack: AsyncDisposableStack,
): Promise<ServerProcess> {
  const args = [...USAGE_FLAGS, ...SERVER_V8_FLAGS, join(import.meta.dirname, name)]
  const env = { NODE_ENV: 'production', HOST: '127.0.0.1', PORT: String(await freePorts(1)) }
  const server = new ServerProcess({ name, folder, args, env })
  stack.defer(() => server.kill())

  await eventually(`${name} is listening`, async () => !server.isRunning || fetch(server.url))
  if (!server.isRunning) throw new Error(`${name} exited:\n${server.logTail()}`)
  return server
}
