import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, expect, it } from '@jest/globals'
import { callCli } from '#support/cli.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { FILLER_COUNT, startLoggedMatch } from '#support/logged-match.ts'

const cluster = new InProcessCluster()
afterAll(() => cluster.close())

const run = (...args: string[]) => cluster.run(['matches', ...args])

it('[MATCH-850] shows the turn and the summary, and prints every page of the log to an operator', async () => {
  await using match = await startLoggedMatch(cluster)
  await match.fillPage()
  await match.log({ data: '\u202eace', to: ['ann', 'cat'] })
  const lastVersion = FILLER_COUNT + 2

  expect((await run('show', match.id)).stdout).toMatch(/Turn: +bob\nSummary: +{"round":1}\nLog: +\d+ bytes\n/)

  const readOnly = (await cluster.run(['token', 'support', '--read'])).stdout.trim()
  const { stdout } = await run('log', match.id, '--token', readOnly)
  const time = expect.stringMatching(/^\d+:\d\d\.\d$/)
  expect(stdout.split('\n').map((line) => line.split(/ {2,}/))).toEqual([
    ['VERSION', 'TIME', 'TO', 'DATA'],
    ['1', '0:00.0', 'everyone', '"dealt"'],
    ...Array.from({ length: FILLER_COUNT }, (_, index) => [
      String(index + 2),
      time,
      'everyone',
      expect.stringContaining('filler'),
    ]),
    [String(lastVersion), time, '["ann","cat"]', '"\\u202eace"'],
    [''],
  ])

  const latest = await run('log', match.id, '--after', String(lastVersion - 1), '--json')
  expect(JSON.parse(latest.stdout)).toMatchObject({ entries: [{ to: ['ann', 'cat'] }], through: lastVersion })
  expect((await run('log', match.id, '--after', String(lastVersion))).stderr).toContain('no entries found')
  expect(await run('log', match.id, '--url', match.url)).toMatchObject({ status: 4, stdout: '' })
})

it.each([
  { kind: 'is truncated', hasMore: false, status: 0, notice: 'the log has exceeded a limit' },
  { kind: 'has endless pages', hasMore: true, status: 1, notice: 'more than 100 pages' },
])('[MATCH-850] notes if a log $kind', async ({ hasMore, status, notice }) => {
  const id = crypto.randomUUID()
  const page = { entries: [], through: 0, has_more: hasMore }
  const match = {
    match_id: id,
    version: 1,
    status: 'running',
    queue: 'table',
    region: 'main',
    teams: [],
    left: [],
    away: [],
    private: false,
    backfill: false,
    log_truncated: true,
  }
  await using server = createServer(({ url }, response) =>
    response.end(JSON.stringify(url?.includes('/log') ? page : match)),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  expect(await callCli(['matches', 'log', id, '--url', url, '--token', 'any'])).toMatchObject({
    status,
    stderr: expect.stringContaining(notice),
  })
})
