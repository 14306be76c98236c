import type { Lifecycle } from '../base/lifecycle.ts'
import { type Logger, logUnexpected } from '../base/logger-port.ts'
import type { Runtime } from '../base/runtime-port.ts'
import { HybridClock, msToNanos } from '../mesh/crdt/hlc.ts'
import { Generations } from '../mesh/sdk/generations.ts'
import { type EndedRound, type RoundSpan, roundSpan } from '../mesh/sdk/round-span.ts'
import { formatAddress } from '../mesh/transport/addresses.ts'
import { FullExchange } from './full-exchange.ts'
import { HttpFrames } from './http-frames.ts'
import type { TlsIdentity } from '../platform/http/listen.ts'
import { MAX_FULL_STATE_BYTES, PeerClient } from './peer-client.ts'
import { lockFolder, PlayerJournal } from './player-journal.ts'
import { createGossiperApp, listenForPlayers } from './app.ts'
import { type GossiperAppDeps, wallNanos } from './router.ts'
import { type PlayerForm, lastWriterForm, readState, siblingsForm } from './player-form.ts'
import type { GossiperEvents } from './events.ts'
import { PlayerBoard } from './player-board.ts'
import { createGossiperMetrics, type GossiperMetrics } from './metrics.ts'
import type { GossiperConfig } from './config.ts'
import { isLoopback } from '../platform/config/parsers.ts'
import { meshGauges, openGossiperMesh } from './delta-mesh.ts'
import { readPageFiles, loadPageRenderer } from '../platform/http/web-files.ts'

export interface GossiperDeps {
  readonly config: GossiperConfig
  readonly tls?: TlsIdentity
  readonly runtime: Runtime
  readonly log: Logger
  readonly lifecycle: Lifecycle
  readonly onFatal: (reason: string) => void
  /** Receives a trace span for each exchange that this node initiates. */
  readonly onSpan?: (span: RoundSpan) => void
}

export interface OpenedGossiper {
  readonly port: number
  /** Switches new incoming and outgoing connections to this TLS certificate. */
  renew(tls: TlsIdentity): void
}

const FORMS: Record<GossiperConfig['conflicts'], PlayerForm<unknown>> = {
  lww: lastWriterForm,
  siblings: siblingsForm,
}

/** How long in-flight requests have to finish during shutdown. */
const CLOSE_GRACE_MS = 2_000
/** Further skipped records are only counted, so that a peer cannot flood the log. */
const MAX_LOGGED_SKIPS = 100
const MAX_SKIP_DETAIL_LENGTH = 500

/** Starts the gossiper's components in order. `lifecycle` closes them in reverse order. */
export async function openGossiper(deps: GossiperDeps): Promise<OpenedGossiper> {
  const { config, tls, runtime, log, lifecycle, onFatal, onSpan } = deps
  const metrics = createGossiperMetrics(config.id)
  const events = onSpan ? traced({ events: metrics, runtime, log, onSpan }) : metrics
  if (config.dataDir !== undefined) {
    const lock = lockFolder(config.dataDir)
    lifecycle.opened('data folder', () => lock.release())
  }
  const { board, saved } = await openBoard(deps, createSkipReporter(metrics, log))
  const client = new PeerClient({ tls, token: config.token })
  lifecycle.opened('connections to peers', () => client.close())

  // Set once the server is listening.
  let address = ''
  const frames =
    config.delta &&
    new HttpFrames({
      address: () => address,
      client,
      events,
      schedule: setImmediate,
      nowMs: () => runtime.monotonicNowMs(),
    })
  const appDeps: GossiperAppDeps = {
    id: config.id,
    board,
    runtime,
    log,
    events,
    metrics: () => metrics.text(),
    renderPage: (page) => loadPageRenderer().players(page, readPageFiles('gossiper')),
    saved,
    requiresPeerCertificate: tls?.ca !== undefined,
    ...(frames && {
      exchangeFrames: (from, bytes) => ({ from: address, frames: frames.receive(from, bytes) }),
    }),
    ...(config.token !== undefined && { token: config.token }),
    ...(isUnprotectedLoopback(config) && { hostNames: config.hostNames }),
  }
  const server = await listenForPlayers(createGossiperApp(appDeps), {
    host: config.host,
    port: config.port,
    log,
    ...(tls && { tls }),
  })
  lifecycle.opened('HTTP server', () => server.close(CLOSE_GRACE_MS))
  address = config.advertise ?? formatAddress({ host: config.host, port: server.port })

  if (frames) {
    const node = await openGossiperMesh({ config, board, frames, runtime, log, events, onFatal })
    metrics.observe(meshGauges(board, node))
    lifecycle.opened('mesh', async () => {
      await node.leave()
      await node.close()
    })
  } else {
    metrics.observe({ players: () => board.size, waiting: () => 0 })
    const { peers, intervalMs, fanout } = config
    const exchange = new FullExchange({ peers, intervalMs, fanout, board, client, runtime, log, events })
    exchange.start()
    lifecycle.opened('exchanges', () => exchange.stop())
  }
  return {
    port: server.port,
    renew(identity) {
      server.renew(identity)
      client.renew(identity)
    },
  }
}

/**
 * Whether the node listens on loopback and has neither a token nor TLS. Such a node must block DNS rebinding attacks.
 */
function isUnprotectedLoopback(config: GossiperConfig): boolean {
  return isLoopback(config.host) && config.token === undefined && config.tls === undefined
}

/** Counts every skipped record. A peer repeats its records in each exchange, so each one is logged only once. */
function createSkipReporter(metrics: GossiperMetrics, log: Logger): (detail: string) => void {
  const logged = new Set<string>()
  return (fullDetail) => {
    metrics.recordSkipped()
    const detail = fullDetail.slice(0, MAX_SKIP_DETAIL_LENGTH)
    if (logged.has(detail) || logged.size >= MAX_LOGGED_SKIPS) return
    logged.add(detail)
    log.warn('skipped a record', { detail })
  }
}

/** Restores the saved players from the journal, and writes all later changes to the journal. */
async function openBoard({ config, runtime, lifecycle }: GossiperDeps, onSkipped: (detail: string) => void) {
  const { id, dataDir, maxDriftMs, conflicts } = config
  const generation = await new Generations(dataDir, () => runtime.wallNowMs()).next()
  let journal: PlayerJournal | undefined
  const board = new PlayerBoard({
    actor: `${id}:${generation}`,
    form: FORMS[conflicts],
    clock: new HybridClock(msToNanos(maxDriftMs)),
    ...(!config.delta && { maxStateBytes: MAX_FULL_STATE_BYTES }),
    onChanged: (player) => journal?.changed(player),
    onSkipped,
  })
  if (dataDir === undefined) return { board, saved: () => Promise.resolve() }
  const saved = await PlayerJournal.open(dataDir, board)
  lifecycle.opened('journal', () => saved.journal.close())
  checkJournalForm(saved.lines, config)

  for (const number of saved.damagedLines) onSkipped(`line ${number} of the journal has a wrong checksum`)
  for (const line of saved.lines) {
    if (!board.restore(line, wallNanos(runtime)).ok) onSkipped(`the journal has an unreadable line: ${line}`)
  }
  journal = saved.journal
  return { board, saved: () => saved.journal.saved() }
}

/** With the wrong `--conflicts`, every line would be skipped, and the next compaction would delete all players. */
function checkJournalForm(lines: readonly string[], { conflicts, dataDir }: GossiperConfig): void {
  const isReadableWith = (form: PlayerForm<unknown>) => lines.some((line) => readState(line, form).ok)
  const other = conflicts === 'lww' ? 'siblings' : 'lww'
  if (!isReadableWith(FORMS[conflicts]) && isReadableWith(FORMS[other]))
    throw new Error(`${dataDir} was written with --conflicts=${other}; use that flag or another --data-dir`)
}

export interface TraceDeps {
  readonly events: GossiperEvents
  readonly runtime: Runtime
  readonly log: Logger
  /** Called after each exchange that this node initiates, whether it succeeds or fails. */
  readonly onSpan: (span: RoundSpan) => void
}

/** Wraps `events` to report each exchange as a trace span. Exceptions from `onSpan` are logged and ignored. */
export function traced({ events, runtime, log, onSpan }: TraceDeps): GossiperEvents {
  const emitSpan = (round: EndedRound) => {
    try {
      onSpan(roundSpan(round, runtime))
    } catch (error) {
      logUnexpected(log, error)
    }
  }
  return {
    ...events,
    exchanged(peer, wasInSync, seconds) {
      events.exchanged(peer, wasInSync, seconds)
      emitSpan({ peer, durationMs: seconds * 1000, mismatch: !wasInSync })
    },
    exchangeFailed(peer, reason, seconds) {
      events.exchangeFailed(peer, reason, seconds)
      emitSpan({ peer, durationMs: seconds * 1000, failure: reason })
    },
  }
}
