import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect } from '@jest/globals'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { FLUSH_CALLS } from './support/flush-order.ts'
import { RecordedServer } from './support/recorded-server.ts'
import { SmallDisk } from './support/small-disk.ts'
import { injectFault } from './support/strace.ts'
import { itNeeding } from '#support/needs.ts'

const DISK_KIB = 1024
/** The data file still has free pages when the disk fills up. This many starts is enough to use them all. */
const MAX_STARTS_ON_FULL_DISK = 500
const DISK_ERRORS = ['EIO', 'ENOSPC']

describe('a server whose disk fails', () => {
  const opened: (() => Promise<void>)[] = []

  afterEach(async () => {
    for (const close of opened.splice(0).toReversed()) await close()
  })

  async function startServer(dataDir: string): Promise<RecordedServer> {
    const created = new RecordedServer(dataDir, await freePorts(1))
    opened.push(() => created.kill())
    return created
  }

  async function folder(): Promise<string> {
    const path = await mkdtemp(join(tmpdir(), 'gamemesh-disk-'))
    opened.push(() => rm(path, { recursive: true }))
    return path
  }

  itNeeding('permission to mount')(
    '[DSK-2] [HTTP-28] is not ready and rejects writes while the disk is full, keeps serving reads, and recovers when space is freed',
    async () => {
      const disk = await SmallDisk.mount(DISK_KIB)
      opened.push(() => disk.unmount())
      const server = await startServer(join(disk.folder, 'data'))
      await server.serve()
      await server.starts(20)

      await disk.fill()
      let starts = 0
      while (await server.start()) expect(++starts).toBeLessThan(MAX_STARTS_ON_FULL_DISK)
      for (let index = 0; index < 5; index++) await server.start()
      expect(await server.readiness()).toBe(503)
      await eventually('the metric for the alert has changed', async () =>
        /^gamemesh_can_renew_lease\{.*\} 0$/m.test(await (await fetch(`${server.url}/metrics`)).text()),
      )
      expect(await server.readiness()).toBe(503)
      await server.expectConsistentHistory()
      expect((await fetch(`${server.url}/health`)).status).toBe(200)

      await disk.makeRoom()
      await server.expectWritesResume()
      await server.expectSurvivesRestart()
    },
  )

  itNeeding('permission to mount')(
    '[DSK-2] does not start on a full disk, and explains what to do',
    async () => {
      const disk = await SmallDisk.mount(DISK_KIB)
      opened.push(() => disk.unmount())
      const server = await startServer(join(disk.folder, 'data'))
      await server.serve()
      await server.starts(5)
      await server.kill()
      await disk.fill()
      const { status, stderr } = await server.launch().finished
      expect(status).toBe(1)
      expect(stderr).toMatch(/^gamemesh: cannot write to the data folder .*ENOSPC.*free space\n$/)

      await disk.makeRoom()
      await server.serve()
      await server.expectWritesResume()
    },
  )

  itNeeding('strace')(
    '[DSK-2] returns 503 after a failed flush, and does not treat the unflushed data as written',
    async () => {
      const server = await startServer(join(await folder(), 'data'))
      await server.serve()
      await server.starts(5)
      for (const error of DISK_ERRORS) {
        const fault = await injectFault(server.pid, { calls: FLUSH_CALLS, effect: `error=${error}` })
        for (let index = 0; index < 3; index++) expect(await server.start()).toBe(false)
        expect(await server.readiness()).toBe(503)
        await server.expectConsistentHistory()
        expect((await fetch(`${server.url}/health`)).status).toBe(200)
        await fault[Symbol.asyncDispose]()
        await server.expectWritesResume()
      }
      await server.expectSurvivesRestart()
    },
  )

  itNeeding('strace')(
    '[DSK-2] returns 503 while the meta page cannot be written, and recovers automatically',
    async () => {
      const server = await startServer(join(await folder(), 'data'))
      await server.serve()
      await server.starts(5)
      const path = join(server.dataDir, DATA_FILE)
      for (const error of DISK_ERRORS) {
        const fault = await injectFault(server.pid, { calls: ['pwrite64'], effect: `error=${error}`, path })
        for (let index = 0; index < 3; index++) expect(await server.start()).toBe(false)
        await fault[Symbol.asyncDispose]()
        await server.expectWritesResume()
      }
      await server.expectSurvivesRestart()
    },
  )
})
