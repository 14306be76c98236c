import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { ClusterRequest } from '../cluster.ts'
import { AGENT_JAR, HEAP } from '../settings.ts'
import type { NodeFiles } from './node-config.ts'

/** Internal JDK packages that Cassandra 5.0 needs on Java 17. Cassandra's start script lists the same packages. */
const EXPORTED = [
  'java.base/java.lang.ref',
  'java.base/jdk.internal.misc',
  'java.base/jdk.internal.ref',
  'java.base/sun.nio.ch',
  'java.management.rmi/com.sun.jmx.remote.internal.rmi',
  'java.rmi/sun.rmi.registry',
  'java.rmi/sun.rmi.server',
  'java.rmi/sun.rmi.transport.tcp',
  'java.sql/java.sql',
  'jdk.attach/sun.tools.attach',
  'jdk.compiler/com.sun.tools.javac.file',
  'jdk.unsupported/sun.misc',
]
const OPENED = [
  'java.base/java.io',
  'java.base/java.lang',
  'java.base/java.lang.module',
  'java.base/java.lang.reflect',
  'java.base/java.nio',
  'java.base/java.util',
  'java.base/java.util.concurrent',
  'java.base/java.util.concurrent.atomic',
  'java.base/jdk.internal.loader',
  'java.base/jdk.internal.math',
  'java.base/jdk.internal.module',
  'java.base/jdk.internal.ref',
  'java.base/jdk.internal.reflect',
  'java.base/jdk.internal.util.jar',
  'java.base/sun.nio.ch',
  'jdk.compiler/com.sun.tools.javac',
  'jdk.management/com.sun.management.internal',
]

export const MODULE_ACCESS: readonly string[] = [
  ...EXPORTED.flatMap((name) => ['--add-exports', `${name}=ALL-UNNAMED`]),
  ...OPENED.flatMap((name) => ['--add-opens', `${name}=ALL-UNNAMED`]),
]

const MEMORY = [
  '-Xms128M',
  `-Xmx${HEAP}`,
  '-Xss512k',
  '-XX:MaxDirectMemorySize=256M',
  // With few cores, the serial collector uses 20% less CPU than G1 and its concurrent threads.
  '-XX:+UseSerialGC',
  '-XX:+PerfDisableSharedMem',
  '-XX:+ExitOnOutOfMemoryError',
]

const PLATFORM = [
  '-Djava.net.preferIPv4Stack=true',
  '-Djava.awt.headless=true',
  '-Djdk.attach.allowAttachSelf=true',
  '-Dio.netty.tryReflectionSetAccessible=true',
  '-Dio.netty.allocator.useCacheForAllThreads=true',
  '-Dio.netty.allocator.maxOrder=11',
]

/** Skips the delays that protect a growing cluster, because a test cluster starts with all of its nodes. */
const QUICK_START = [
  '-Dcassandra.skip_wait_for_gossip_to_settle=0',
  // Nodes that start together wait twice this long for the first node.
  '-Dcassandra.ring_delay_ms=10000',
  '-Dcassandra.superuser_setup_delay_ms=0',
  '-Dcassandra.consistent.rangemovement=false',
  // The value is known for this memory layout. Measuring it would add a second to every startup.
  '-Dcassandra.memtable.row_overhead_size=125',
]

/** Together, these two save a quarter of the CPU time of a startup. Only `nodetool` needs the MBeans. */
const NO_VERIFIER = ['-XX:+UnlockDiagnosticVMOptions', '-XX:-BytecodeVerificationRemote']
const NO_MBEANS = ['-Dorg.apache.cassandra.disable_mbean_registration=true']
/** Flushing to disk takes most of a schema change's time, and a node that is never killed can skip it. */
const NEVER_KILLED = ['-Dcassandra.unsafesystem=true', '-Dcassandra.test.flush_local_schema_changes=false']
/**
 * A killed process loses nothing that it has written, so tests need no fsync. Cassandra's coarse clock, which ticks
 * every 2 ms by default, is half of an idle node's CPU time. No test runs long enough to benefit from the optimizing
 * compiler. Benchmarks keep the defaults.
 */
const UNDER_JEST = [
  '-XX:TieredStopAtLevel=1',
  '-Dcassandra.skip_sync=true',
  '-Dcassandra.approximate_time_precision_ms=50',
  '-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4',
]

export function cassandraArguments(
  jars: string,
  files: NodeFiles,
  jmxPort: number,
  { dedicated = false, neverKilled = !dedicated, nodetool = false }: ClusterRequest,
): string[] {
  return [
    ...NO_VERIFIER,
    ...(neverKilled ? NEVER_KILLED : []),
    ...(process.env['GAMEMESH_TEST_FOLDER'] ? UNDER_JEST : []),
    `-javaagent:${join(jars, AGENT_JAR)}`,
    ...MEMORY,
    ...PLATFORM,
    ...MODULE_ACCESS,
    ...QUICK_START,
    ...(nodetool ? [`-Dcassandra.jmx.local.port=${jmxPort}`] : NO_MBEANS),
    `-Dcassandra.config=${pathToFileURL(files.yaml).href}`,
    `-Dcassandra-rackdc.properties=${pathToFileURL(files.rackdc).href}`,
    `-Dlogback.configurationFile=${files.logback}`,
    `-Dcassandra.storagedir=${files.data}`,
    `-Dcassandra.logdir=${files.logs}`,
    `-Djava.io.tmpdir=${files.folder}`,
    '-Dcassandra-foreground=yes',
    '-cp',
    `${jars}/*`,
    'org.apache.cassandra.service.CassandraDaemon',
  ]
}
