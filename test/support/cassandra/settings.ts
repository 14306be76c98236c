/** By line: the release whose jars the Java provider runs, and that of its agent. The Docker provider runs the line's newest image. */
const RELEASES: Readonly<Record<string, { readonly cassandra: string; readonly jamm: string }>> = {
  '4.1': { cassandra: '4.1.10', jamm: '0.3.2' },
  '5.0': { cassandra: '5.0.9', jamm: '0.4.0' },
}

const { CASSANDRA_TEST_VERSION: line = '5.0' } = process.env
const release = RELEASES[line]
if (release === undefined)
  throw new Error(`CASSANDRA_TEST_VERSION=${line}: must be one of ${Object.keys(RELEASES).join(', ')}`)

export const CASSANDRA_VERSION = release.cassandra
export const CASSANDRA_IMAGE = `cassandra:${line}`
/** Measures objects; on Java 17 Cassandra 4.1 cannot do it without. */
export const AGENT_JAR = `jamm-${release.jamm}.jar`
/** The shared node keeps the keyspaces of all test files. With the Docker image's settings, they exhaust 512 MB. */
export const HEAP = '1G'

/**
 * What every test cluster changes from Cassandra's defaults, whatever starts it. Paxos v2 is what the compose file
 * runs. Group commit makes an acknowledged write durable, as the promises under test assume.
 */
export const COMMON_SETTINGS: Readonly<Record<string, string>> = {
  paxos_variant: 'v2',
  commitlog_sync: 'group',
  commitlog_sync_group_window: '2ms',
}

/** The image's own `cassandra.yaml` sets a period, which group commit rejects. */
export const IMAGE_SETTINGS = { ...COMMON_SETTINGS, commitlog_sync_period: '0ms' }

/** Settings as JVM properties, which win over `cassandra.yaml`: the official image offers no other way to these. */
export function settingsAsJvmFlags(settings: Readonly<Record<string, string>>): string[] {
  return [
    '-Dcassandra.config.allow_system_properties=true',
    ...Object.entries(settings).map(([name, value]) => `-Dcassandra.settings.${name}=${value}`),
  ]
}

/** Set when Jest's global setup started Cassandra, in which case the teardown deletes all of its data. */
export const CASSANDRA_IS_DISPOSABLE = 'GAMEMESH_TEST_CASSANDRA_IS_DISPOSABLE'
