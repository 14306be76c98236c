import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { requestStop } from '#src/cli/up/child-process.ts'

const ENTRY = join(import.meta.dirname, '../../../../dist/cli/main.js')

it('the demo players print a one-line error if the server rejects them', async () => {
  const rejecting = createServer((_request, response) => {
    response.writeHead(401, { 'content-type': 'application/problem+json' })
    response.end(JSON.stringify({ code: 'unauthorized', detail: 'the token was rejected' }))
  })
  await once(rejecting.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(rejecting.address() as AddressInfo).port}`
  const players = spawn(process.execPath, [ENTRY, 'demo-players', url], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  })
  let stderr = ''
  players.stderr?.on('data', (text: Buffer) => void (stderr += text.toString()))
  const ended = once(players, 'exit')
  players.send({ play: 1 })
  await eventually('the error is printed', () => stderr.includes('rejected'))
  requestStop(players)
  expect(await ended).toEqual([0, null])
  expect(stderr).toBe('gamemesh: cannot add demo players: the token was rejected\n')
  rejecting.close()
})
