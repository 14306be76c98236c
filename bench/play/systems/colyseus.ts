import { exec } from 'node:child_process'
import { cpSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type Seat, Table } from '../table.ts'
import { startScript, type StartSystem } from './system.ts'

const EXAMPLE = join(import.meta.dirname, '../../../examples/colyseus')
const INSTALL_TIMEOUT_MS = 120_000

export const startColyseus: StartSystem = async (directory, stack) => {
  const folder = join(directory, 'colyseus')
  await install(folder)
  const server = await startScript('colyseus-server.ts', folder, stack)
  const { Client } = createRequire(join(folder, 'package.json'))('@colyseus/sdk')
  const client = new Client(server.url)

  async function openTable(): Promise<Table> {
    const first = await client.create('cards')
    const second = await client.joinById(first.roomId)

    const seats = [first, second].map((room): Seat => {
      // Otherwise, the client would keep this process alive after the server has stopped.
      room.reconnection.enabled = false
      return {
        send: (move) => room.send('move', move),
        onView: (listener) => room.onMessage('view', listener),
      }
    })
    return new Table(seats)
  }

  return { name: 'Colyseus', server, openTable }
}

/** Colyseus is not a dependency of this project, so the benchmark installs the versions that the example pins. */
async function install(folder: string): Promise<void> {
  for (const file of ['package.json', 'package-lock.json']) cpSync(join(EXAMPLE, file), join(folder, file))
  await promisify(exec)('npm ci --no-audit --no-fund --prefer-offline', {
    cwd: folder,
    timeout: INSTALL_TIMEOUT_MS,
  })
}
