/** The public API of the mesh, published as `@gamemesh/mesh` and `gamemesh/gossip`. */
export { createNode, type NodeEnvironment } from './create-node.ts'
export { GossipNode } from './gossip-node.ts'
export type { BroadcastOptions, CloseOptions, QueryOptions, WatchOptions } from './gossip-node.ts'
export { DEFAULT_PORT, lanConfig, localConfig, type NodeOptions, wanConfig } from './node-options.ts'
export type {
  EventOf,
  KeyChange,
  MemberEventKind,
  MemberInfo,
  Metadata,
  NodeEvent,
  NodeStats,
} from './node-event.ts'
export {
  AddressInUseError,
  JoinError,
  type JoinFailureCode,
  NodeClosedError,
  NodeFullError,
  NodeRebornError,
  type SeedFailure,
  UnknownMemberError,
} from './errors.ts'
export { OverloadedError } from '../../base/errors.ts'
export type { Listener } from './listeners.ts'
export type { JoinOptions } from './joins.ts'
export { type Body, Payload } from './messages.ts'
export type { QueryResponse, QueryHandler, QueryContext, Query, QueryResult } from './queries.ts'
export type { EngineConfig } from '../engine/config.ts'
export type { TimingPreset } from '../membership/timing.ts'
export type { TcpLimits } from '../transport/limits.ts'
export type { Transport } from '../transport/transport.ts'
export type { NetworkType } from '../transport/addresses.ts'
export type { MutualTlsFiles } from '../transport/tls-mutual.ts'
export type { RenewableSecret } from '../transport/tls-psk.ts'
export type { MemberStatus } from '../wire/messages.ts'

// Built-in value types, and helpers for defining custom types.
export { FIRST_APPLICATION_TYPE_ID, MAX_TYPE_ID, type ValueType } from '../shared/value-types.ts'
export { ValueTypeError } from '../shared/value-types.ts'
export {
  gCounter,
  liveJson,
  livePnCounter,
  lwwBytes,
  lwwJson,
  lwwMapJson,
  maximum,
  mvJson,
  orSet,
  pnCounter,
} from '../shared/value-types.ts'
export { type Json, bytesCodec, jsonCodec } from '../crdt/codecs.ts'
export { GCounter, PnCounter } from '../crdt/counters.ts'
export { LwwMap, LwwRegister } from '../crdt/lww.ts'
export { MvRegister } from '../crdt/mv-register.ts'
export { OrSet } from '../crdt/or-set.ts'
export { type Stamp, compareStamps } from '../crdt/hlc.ts'
export { VectorClock } from '../crdt/vector-clock.ts'
export { HashRing } from '../membership/hash-ring.ts'

// An in-memory network for tests.
export { MemoryHub } from '../transport/memory.ts'
