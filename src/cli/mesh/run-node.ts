import { randomInt } from 'node:crypto'
import { errorMessage } from '../../base/errors.ts'
import { errorOnlyLogger, logUnexpected } from '../../base/logger-port.ts'
import { seededStream } from '../../base/rng.ts'
import type { NodeConfig } from '../../mesh-node/config.ts'
import { isOwnMachine } from '../../mesh-node/node-access.ts'
import type { HttpServer } from '../../platform/http/listen.ts'
import type { ServerDeps } from '../../mesh-node/app.ts'
import { listenForMetrics, MeshServer } from '../../mesh-node/server.ts'
import { createNodeControl } from '../../mesh-node/node-control.ts'
import { type EngineConfig, presetConfig } from '../../mesh/engine/config.ts'
import { TIMING_PRESETS } from '../../mesh/membership/timing.ts'
import { advertisedAddress, createNode } from '../../mesh/sdk/create-node.ts'
import type { GossipNode } from '../../mesh/sdk/gossip-node.ts'
import { parseAddress } from '../../mesh/transport/addresses.ts'
import type { OtherProtocol } from '../../mesh/transport/listener.ts'
import { TcpTransport } from '../../mesh/transport/tcp.ts'
import { systemRuntime } from '../../platform/system-runtime.ts'
import { version } from '../../platform/version.ts'
import { type MeshMetrics, createMeshMetrics } from '../../mesh-node/metrics.ts'
import type { OpenedLayer } from './open-layer.ts'
import {
  SeedFailures,
  joinRoutes,
  reloadOnHangup,
  reportMembers,
  reportNodeProblems,
} from './node-messages.ts'
import { onStopSignals } from '../signals.ts'
import { EXIT_FAILED, EXIT_OK, printNotice } from '../terminal.ts'

/** How long in-flight control requests have to finish when the node leaves. */
const CONTROL_GRACE_MS = 500
/** The deadline for the whole shutdown. Each step also has its own, shorter timeout. */
const SHUTDOWN_TIMEOUT_MS = 10_000
const MAX_SEED = 2 ** 47

/** Runs a node and its control API until they are stopped. Returns the exit status. */
export async function runNode(config: NodeConfig, opened: OpenedLayer): Promise<number> {
  const ended = Promise.withResolvers<number>()
  const leave = () => ended.resolve(EXIT_OK)
  let control: MeshServer | undefined
  const other: OtherProtocol = {
    take: (socket) => (control ? control.take(socket) : void socket.destroy()),
    plainFrom: isOwnMachine,
  }
  const seeds = new SeedFailures(config.routes)
  const node = await openNode(config, opened, other, seeds)
  const metrics = createMeshMetrics(node)
  const { cluster, clusterNetwork: network } = config
  const log = errorOnlyLogger(printNotice)
  const served = { runtime: systemRuntime({ log }), log }
  control = new MeshServer({
    ...served,
    node: createNodeControl({
      node,
      runtime: served.runtime,
      metrics: () => metrics.text(),
      cluster,
      network,
      version: version(),
      leave,
    }),
    access: { security: opened.kind, openReads: config.openReads },
    hostNames: [node.address, config.nodeAddr].map((address) => parseAddress(address).host),
  })
  const release = [
    onStopSignals(leave, () => process.exit(EXIT_FAILED)),
    reloadOnHangup(opened.reload),
    reportNodeProblems(node, () => ended.resolve(EXIT_FAILED)),
  ]
  let metricsServer: HttpServer | undefined
  try {
    metricsServer = await openMetrics(config, metrics, served)
    const place =
      config.advertise === undefined ? node.address : `${config.nodeAddr}, advertised as ${node.address},`
    printNotice(`${config.name} is listening at ${place} (${config.mode}, ${network}, ${opened.kind})`)
    joinRoutes(node, seeds, () => ended.resolve(EXIT_FAILED))
    return await ended.promise
  } finally {
    setTimeout(() => process.exit(EXIT_FAILED), SHUTDOWN_TIMEOUT_MS).unref()
    await Promise.all([metricsServer?.close(0), control.close(CONTROL_GRACE_MS), node.leave()])
    for (const off of release.slice(1)) off()
    await node.close()
    release[0]?.()
  }
}

async function openNode(
  config: NodeConfig,
  opened: OpenedLayer,
  other: OtherProtocol,
  seeds: SeedFailures,
): Promise<GossipNode> {
  const { name, cluster, clusterNetwork: networkType, nodeAddr: listen, preset, dataDir, metadata } = config
  const advertise = config.advertise ?? advertisedAddress(listen, networkType)
  const transport = new TcpTransport({
    cluster,
    random: seededStream(randomInt(MAX_SEED), 'transport'),
    layer: opened.layer,
    listen,
    networkType,
    other,
    dialable: !config.behindNat,
    ...(advertise !== undefined && { advertise }),
  })
  const node = await createNode(
    {
      name,
      cluster,
      preset,
      listen,
      networkType,
      metadata,
      engine: engineConfig(config),
      ...(dataDir !== undefined && { dataDir }),
      onEvent: reportMembers({ line: (text) => void process.stdout.write(`${text}\n`), note: printNotice }),
      onError: (error) => logUnexpected(errorOnlyLogger(printNotice), error),
    },
    { transport, onUnreachable: (address, reason) => seeds.add(address, reason) },
  )
  node.respond('ping', () => 'pong')
  node.respond('version', () => version())
  return node
}

/**
 * The maximum time that a node spends announcing that it is leaving. Without this limit, the slower presets would take
 * much longer.
 */
const MAX_LEAVE_MS = 3_000

/** Returns the engine settings that override the preset. */
function engineConfig({ preset, gossipInterval, fanout, detector }: NodeConfig): Partial<EngineConfig> {
  return {
    detector,
    leaveMs: Math.min(MAX_LEAVE_MS, presetConfig(preset).leaveMs),
    ...(fanout !== undefined && { fanout }),
    ...(gossipInterval !== undefined && {
      timing: { ...TIMING_PRESETS[preset], probeIntervalMs: gossipInterval },
    }),
  }
}

async function openMetrics(
  { metricsAddr }: NodeConfig,
  metrics: MeshMetrics,
  served: ServerDeps,
): Promise<HttpServer | undefined> {
  if (metricsAddr === undefined) return undefined
  try {
    return await listenForMetrics(parseAddress(metricsAddr), () => metrics.text(), served)
  } catch (error) {
    throw new Error(`--metrics-addr: cannot listen on ${metricsAddr} (${errorMessage(error)})`, {
      cause: error,
    })
  }
}
