import { describe, expect, it } from '@jest/globals'
import { DeadlineExceededError } from '#src/base/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import {
  COMMIT_INTERVAL_MS,
  ENOUGH_TO_SHARE,
  GroupCommit,
} from '#src/backend/storage/embedded/group-commit.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const DEADLINE_MS = 20_000

/** A fake disk whose transactions begin and end under the test's control. */
function manualDisk() {
  const transactions: { begin: () => void; flush: () => void; fail: (error: Error) => void }[] = []
  const transact = (work: () => void) =>
    new Promise<void>((resolve, reject) => transactions.push({ begin: work, flush: resolve, fail: reject }))
  return { transactions, transact, commits: new GroupCommit(transact, systemRuntime(), silentLogger) }
}

function submitter(commits: GroupCommit) {
  const runtime = systemRuntime()
  const written: string[] = []
  const submit = (name: string) => {
    const deadline = runtime.deadline(DEADLINE_MS)
    const result = commits
      .submit(name, deadline, () => ({ write: () => written.push(name) }))
      .then(() => name)
      .catch((error: unknown) => error)
      .finally(() => deadline.dispose())
    return { result, deadline }
  }
  return { written, submit }
}

const PENDING = Symbol('not yet')
const peek = (result: Promise<unknown>) =>
  Promise.race([result, new Promise((resolve) => setImmediate(resolve, PENDING))])

describe('group commit', () => {
  it('[LOAD-2390] rejects a write while 20,000 others are waiting for the disk', async () => {
    const { runtime } = manualRuntime()
    const commits = new GroupCommit(() => new Promise(() => {}), runtime, silentLogger)
    const submit = () => commits.submit('a write', runtime.deadline(DEADLINE_MS), () => ({}))
    for (let count = 1; count < 20_000; count++) void submit()

    expect(await peek(submit())).toBe(PENDING)
    await expect(submit()).rejects.toMatchObject({ code: 'overloaded', limit: 'disk_queue' })
  })

  it('[DSK-1] responds after the flush, and groups later operations into the next flush', async () => {
    const { transactions, commits } = manualDisk()
    const { written, submit } = submitter(commits)
    const [a, b] = [submit('a'), submit('b')]
    expect(transactions).toHaveLength(1)
    transactions[0]?.begin()
    const [c, d] = [submit('c'), submit('d')]
    expect(transactions).toHaveLength(2)
    expect(written).toEqual(['a', 'b'])
    expect(await peek(a.result)).toBe(PENDING)
    transactions[0]?.flush()
    expect([await a.result, await b.result]).toEqual(['a', 'b'])
    expect(await peek(c.result)).toBe(PENDING)
    transactions[1]?.begin()
    transactions[1]?.flush()
    expect([await c.result, await d.result]).toEqual(['c', 'd'])
  })

  it('[DSK-1] never runs an operation that was canceled before its batch began', async () => {
    const { transactions, commits } = manualDisk()
    const { written, submit } = submitter(commits)
    const [canceled, stays] = [submit('gone'), submit('stays')]
    canceled.deadline.cancel('the caller is gone')
    expect(await canceled.result).toBeInstanceOf(DeadlineExceededError)
    transactions[0]?.begin()
    transactions[0]?.flush()
    expect(await stays.result).toBe('stays')
    expect(written).toEqual(['stays'])
  })

  it('[DSK-1] reports an unknown outcome for an operation that is canceled during its flush', async () => {
    const { transactions, commits } = manualDisk()
    const { result, deadline } = submitter(commits).submit('late')
    transactions[0]?.begin()
    deadline.cancel('the caller is gone')
    expect(await result).toBeInstanceOf(OutcomeUnknownError)
    transactions[0]?.flush()
    await commits.close()
  })

  it('[DSK-1] fails only the operation that throws', async () => {
    const { transactions, commits } = manualDisk()
    const { submit } = submitter(commits)
    const deadline = systemRuntime().deadline(DEADLINE_MS)
    const broken = commits.submit('broken', deadline, () => {
      throw new RangeError('broken')
    })
    const { result } = submit('whole')
    transactions[0]?.begin()
    transactions[0]?.flush()
    await expect(broken).rejects.toThrow(RangeError)
    expect(await result).toBe('whole')
    deadline.dispose()
  })

  it('[EMB-8] reports unknown outcomes after a failed commit, and recovers with the next commit', async () => {
    const { transactions, commits } = manualDisk()
    const { submit } = submitter(commits)
    const [a, b] = [submit('a'), submit('b')]
    transactions[0]?.begin()
    transactions[0]?.fail(new Error('No space left on device'))
    expect(await a.result).toBeInstanceOf(OutcomeUnknownError)
    expect(await b.result).toBeInstanceOf(OutcomeUnknownError)
    expect(commits.failedCommits).toBe(1)
    const { result } = submit('c')
    transactions[1]?.begin()
    transactions[1]?.flush()
    expect(await result).toBe('c')
    expect(commits.failedCommits).toBe(1)
  })

  it('[EMB-8] rejects all waiting operations if a transaction fails to begin', async () => {
    const { transactions, commits } = manualDisk()
    const { submit, written } = submitter(commits)
    const { result } = submit('a')
    transactions[0]?.fail(new Error('Input/output error'))
    expect(await result).toBeInstanceOf(OutcomeUnknownError)
    expect(written).toEqual([])
    await commits.close()
  })

  it('[DSK-1] splits operations across several batches when they do not fit in one', async () => {
    const { transactions, commits } = manualDisk()
    const { submit, written } = submitter(commits)
    const results = Array.from({ length: 600 }, (_, index) => submit(`${index}`).result)
    for (let turn = 0; turn < transactions.length; turn++) {
      transactions[turn]?.begin()
      transactions[turn]?.flush()
      await peek(new Promise(() => {}))
    }
    expect(await Promise.all(results)).toEqual(written)
    expect(written).toHaveLength(600)
    expect(transactions).toHaveLength(3)
  })
})

describe('a write that can wait', () => {
  /** Returns a store that has just committed one such write. Its disk takes no time. */
  async function afterOneCommit() {
    const { runtime, advance } = manualRuntime()
    const batches: string[][] = []
    const transact = async (work: () => void) => {
      await runtime.sleep(0)
      batches.push([])
      work()
    }
    const commits = new GroupCommit(transact, runtime, silentLogger)
    const submit = (name: string, canWait = true) => {
      const write = () => batches.at(-1)?.push(name)
      void commits.submit(name, runtime.deadline(DEADLINE_MS), () => ({ write }), canWait)
    }

    submit('first')
    await advance(0)
    expect(batches.splice(0)).toEqual([['first']])
    return { advance, batches, commits, submit }
  }

  it('[DSK-3] shares the next commit with the others of its interval', async () => {
    const { advance, batches, submit } = await afterOneCommit()
    submit('a')
    await advance(COMMIT_INTERVAL_MS - 1)
    submit('b')
    await advance(0)
    expect(batches).toEqual([])
    await advance(1)
    expect(batches).toEqual([['a', 'b']])
  })

  it('[DSK-3] stops waiting once enough others can share its commit', async () => {
    const { advance, batches, submit } = await afterOneCommit()
    for (let count = 0; count < ENOUGH_TO_SHARE; count++) submit('move')
    await advance(0)
    expect(batches.map((batch) => batch.length)).toEqual([ENOUGH_TO_SHARE])
  })

  it('[DSK-3] does not wait on an idle store', async () => {
    const { advance, batches, submit } = await afterOneCommit()
    await advance(COMMIT_INTERVAL_MS)
    submit('a')
    await advance(0)
    expect(batches).toEqual([['a']])
  })

  it('[DSK-3] does not wait because of another kind of write, such as its own reminder', async () => {
    const { advance, batches, submit } = await afterOneCommit()
    await advance(COMMIT_INTERVAL_MS)
    submit('reminder', false)
    await advance(1)
    submit('move')
    await advance(0)
    expect(batches).toEqual([['reminder'], ['move']])
  })

  it('[DSK-3] delays no other write, and joins its commit', async () => {
    const { advance, batches, submit } = await afterOneCommit()
    submit('move')
    submit('ticket', false)
    await advance(0)
    expect(batches).toEqual([['move', 'ticket']])
    await advance(COMMIT_INTERVAL_MS)
    expect(batches).toHaveLength(1)
  })

  it('[DSK-3] is committed when the store closes', async () => {
    const { advance, batches, commits, submit } = await afterOneCommit()
    submit('a')
    await Promise.all([commits.close(), advance(0)])
    expect(batches).toEqual([['a']])
  })
})
