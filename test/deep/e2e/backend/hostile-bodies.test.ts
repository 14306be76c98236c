import { describe, expect } from '@jest/globals'
import { Agent, request } from 'undici'
import { ProcessCluster } from '#support/cluster.ts'
import { readUsage } from '#support/e2e/process-usage.ts'
import { itNeeding } from '#support/needs.ts'

const SENDERS = 12
const REQUESTS_PER_SENDER = 8

/** Returns a list of about 15 KB. Its escaped key makes the parser take its slowest path. */
const listOf = (item: string) => `[${String.raw`{"\n":0}`}${`,${item}`.repeat(15_000 / (item.length + 1))}]`

const ROUTES = [
  {
    field: 'the state of an unknown match',
    path: '/game/matches/0b0e2f0c-5d0e-4c55-9d0b-3f1f6f1f8a11/state',
    body: (list: string) => `{"state_version":0,"state":${list}}`,
    status: 404,
  },
  {
    field: 'player metadata',
    path: '/game/players/mallory',
    body: (list: string) => `{"score":1,"metadata":{"list":${list}}}`,
    status: 400,
  },
]

// The test reads the server's CPU time and memory from /proc.
const it = itNeeding('Linux', 'loopback addresses besides 127.0.0.1')

describe.each(ROUTES)('$field', ({ path, body, status }) => {
  it('[HTTP-46] costs about as much with numeric keys as with ordinary keys', async () => {
    await using cluster = new ProcessCluster({ REQUEST_TIMEOUT_SECONDS: '60' })
    const server = await cluster.addServer()

    async function flood(item: string, subnet: number) {
      const before = readUsage(server)
      const send = async (sender: number) => {
        const dispatcher = new Agent({ localAddress: `127.0.${subnet}.${sender + 1}` })
        const options = { headers: { 'content-type': 'application/json' }, dispatcher }
        const responses = Array.from({ length: REQUESTS_PER_SENDER }, () =>
          request(server.url + path, { ...options, method: 'PUT', body: body(listOf(item)) }),
        )
        const statuses = (await Promise.all(responses)).map(({ statusCode }) => statusCode)
        await dispatcher.destroy()
        return statuses
      }
      const statuses = (await Promise.all(Array.from({ length: SENDERS }, (_, index) => send(index)))).flat()
      const { peakMb, runningNs } = readUsage(server)
      expect(new Set(statuses)).toEqual(new Set([status]))
      return { peakMb, cpuNs: runningNs - before.runningNs }
    }

    const ordinary = await flood('{"abc":0}', 1)
    const hostile = await flood('{"999":0}', 2)
    expect(hostile.peakMb).toBeLessThan(300)
    expect(hostile.cpuNs).toBeLessThan(3 * ordinary.cpuNs)
  })
})
