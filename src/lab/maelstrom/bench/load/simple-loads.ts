import { integerBelow } from '../../../../base/rng.ts'
import {
  checkCounter,
  checkEcho,
  checkUniqueIds,
  type CounterOperation,
  type EchoOperation,
  type GenerateOperation,
} from '../checkers/simple.ts'
import type { History } from '../history.ts'
import { ADD_OK, COUNTER_READ_OK, ECHO_OK, GENERATE_OK } from '../replies.ts'
import { finalRead, type LoadKind, singleRequests } from './load.ts'

const ECHO_RANGE = 128

export const ECHO: LoadKind = {
  name: 'echo',
  create: ({ random }) => ({
    next: () => ({ f: 'echo', value: `Please echo ${integerBelow(random, ECHO_RANGE)}` }),
    openClient: singleRequests({ mapsErrors: true }, ({ value }) => ({
      request: { type: 'echo', echo: value },
      shape: ECHO_OK,
      result: 'echo',
    })),
    check: (history) => ({ workload: checkEcho(history as History<EchoOperation>) }),
  }),
}

export const UNIQUE_IDS: LoadKind = {
  name: 'unique-ids',
  create: () => ({
    next: () => ({ f: 'generate', value: null }),
    openClient: singleRequests({ mapsErrors: true }, () => ({
      request: { type: 'generate' },
      shape: GENERATE_OK,
      result: 'id',
    })),
    check: (history) => ({ workload: checkUniqueIds(history as History<GenerateOperation>) }),
  }),
}

export const G_COUNTER = counterLoad('g-counter', 0, 4)
export const PN_COUNTER = counterLoad('pn-counter', -5, 4)

function counterLoad(name: string, lowest: number, highest: number): LoadKind {
  return {
    name,
    create: ({ random }) => ({
      next: () =>
        random.next() < 0.5
          ? { f: 'add', value: lowest + integerBelow(random, highest - lowest + 1) }
          : { f: 'read', value: null },
      openClient: singleRequests({ mapsErrors: false }, ({ f, value }) =>
        f === 'read'
          ? { request: { type: 'read' }, shape: COUNTER_READ_OK, result: 'value' }
          : { request: { type: 'add', delta: value }, shape: ADD_OK },
      ),
      finalGenerator: finalRead,
      check: (history) => ({ workload: checkCounter(history as History<CounterOperation>) }),
      readState: (connection, done) =>
        connection.rpc({ type: 'read' }, COUNTER_READ_OK, (reply) =>
          done(reply.kind === 'ok' ? String(reply.body['value']) : undefined),
        ),
    }),
  }
}
