import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { CassandraCluster, ClusterRequest } from '../cluster.ts'
import { CASSANDRA_VERSION } from '../settings.ts'
import { findJava17 } from './find.ts'
import { cassandraJars } from './jars.ts'
import { cassandraArguments } from './jvm-flags.ts'
import { type NodeFiles, nodeFiles, writeNodeConfig } from './node-config.ts'
import { NodeProcess } from './node-process.ts'
import { createAdminShell } from './nodetool.ts'
import { type ClusterAddresses, freeAddresses } from './ports.ts'

interface JavaRuntime {
  readonly java: string
  readonly jars: string
  readonly addresses: ClusterAddresses
}

/** Downloads the dependencies in advance, so that only the nodes need to start later. */
export async function checkJava(request: ClusterRequest): Promise<JavaRuntime> {
  const javaHome = await findJava17()
  const jars = await cassandraJars(javaHome, request.signal)
  const addresses = request.addresses ?? (await freeAddresses(request.nodes ?? 1))
  return { java: join(javaHome, 'bin', 'java'), jars, addresses }
}

/** Starts Cassandra on the local Java runtime. Its data folder is deleted when the cluster stops. */
export async function startWithJava(request: ClusterRequest): Promise<CassandraCluster> {
  const runtime = await checkJava(request)
  const folder = await mkdtemp(join(request.folder ?? tmpdir(), 'gamemesh-cassandra-'))
  const nodes: NodeProcess[] = []
  const stop = async () => {
    await Promise.all(nodes.map((node) => node.kill()))
    await rm(folder, { recursive: true, force: true })
  }
  const { java, jars, addresses } = runtime
  const files = addresses.hosts.map((_, index) => nodeFiles(join(folder, `node${index + 1}`)))
  const startedNodes = () => nodes.slice(0, nodes.length - (request.spareNodes ?? 0))
  try {
    for (const [index, ownFiles] of files.entries())
      nodes.push(await configureNode(runtime, ownFiles, index, request))
    for (const node of startedNodes()) await node.spawn()
    await Promise.all(startedNodes().map((node) => node.ready(request.signal)))
  } catch (error) {
    await stop()
    throw error
  }
  return {
    hosts: startedNodes().map((node) => node.host),
    nodes,
    ...(request.nodetool && { shell: await createAdminShell(java, jars, addresses, files) }),
    description: `Java 17, Cassandra ${CASSANDRA_VERSION}`,
    stop,
  }
}

async function configureNode(
  { java, jars, addresses }: JavaRuntime,
  files: NodeFiles,
  index: number,
  request: ClusterRequest,
): Promise<NodeProcess> {
  const { dedicated = false } = request
  await writeNodeConfig(files, index, addresses, request)
  return new NodeProcess({
    command: [java, ...cassandraArguments(jars, files, addresses.jmxPort + index, request)],
    output: files.output,
    native: { host: addresses.hosts[index] ?? '', port: addresses.nativePort },
    detached: !dedicated,
    env: { ...process.env, ...request.env },
  })
}
