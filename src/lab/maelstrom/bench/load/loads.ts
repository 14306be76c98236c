import { KAFKA } from './kafka-load.ts'
import type { LoadKind } from './load.ts'
import { BROADCAST, G_SET } from './set-load.ts'
import { ECHO, G_COUNTER, PN_COUNTER, UNIQUE_IDS } from './simple-loads.ts'
import { TXN_RW_REGISTER } from './txn-load.ts'

const KINDS = [ECHO, UNIQUE_IDS, BROADCAST, G_SET, G_COUNTER, PN_COUNTER, KAFKA, TXN_RW_REGISTER]

export const LOAD_KINDS: ReadonlyMap<string, LoadKind> = new Map(KINDS.map((kind) => [kind.name, kind]))
