import { expect, it } from '@jest/globals'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { Call, RetryBudget } from '#src/backend/storage/cassandra/connection/call.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

type Send = (call: Call, statement: () => Promise<void>) => Promise<unknown>

const SENDERS: Readonly<Record<string, Send>> = {
  reads: (call, statement) => call.read(statement),
  writes: (call, statement) => call.write(statement),
  async 'conditional writes'(call, statement) {
    const send = () =>
      statement().then(
        () => ({ kind: 'applied' }) as const,
        () => ({ kind: 'not-sent', reason: 'no host is available' }) as const,
      )
    while ((await call.decide(send)).kind === 'not-sent');
  },
}

it.each(Object.entries(SENDERS))(
  '[LOAD-5] %s are not retried during an outage, but are retried again after it',
  async (_name, send) => {
    const { runtime, advance } = manualRuntime()
    const budget = new RetryBudget()
    async function countStatements(calls: number, isDown: boolean): Promise<number> {
      let statements = 0
      const statement = async () => {
        statements += 1
        if (isDown) throw new StoreUnavailableError('no host is available')
      }
      for (let index = 0; index < calls; index++)
        send(new Call(runtime.deadline(5_000), runtime, budget), statement).catch(() => {})
      await advance(5_000)
      return statements
    }
    expect(await countStatements(1_000, true)).toBe(1_050)
    await countStatements(30, false)
    expect(await countStatements(1, true)).toBe(3)
  },
)
