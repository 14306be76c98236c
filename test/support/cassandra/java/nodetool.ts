import { execFile } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { MODULE_ACCESS } from './jvm-flags.ts'
import type { NodeFiles } from './node-config.ts'
import type { ClusterAddresses } from './ports.ts'

const run = promisify(execFile)

/** The data folder that Cassandra's packages and images use. */
const DEFAULT_DATA_FOLDER = '/var/lib/cassandra'

/**
 * Creates a shell for the nodes. On each node, `nodetool` connects to that node, and the default data folder maps to
 * that node's folder.
 */
export async function createAdminShell(
  java: string,
  jars: string,
  { jmxPort, nativePort, storagePort }: ClusterAddresses,
  nodes: readonly NodeFiles[],
): Promise<(script: string, node?: number) => Promise<string>> {
  for (const [index, { data, yaml, logback }] of nodes.entries()) {
    const options = [
      '-Xmx256m',
      '-XX:TieredStopAtLevel=1',
      '-XX:+UseSerialGC',
      // nodetool writes its command history to the home folder.
      `-Duser.home='${data}'`,
      `-Dcassandra.config='${pathToFileURL(yaml).href}'`,
      `-Dcassandra.storagedir='${data}'`,
      // By default, the tools print debug logs.
      `-Dlogback.configurationFile='${logback}'`,
      ...MODULE_ACCESS,
      `-cp '${jars}/*'`,
    ]
    const tools = {
      nodetool: `NodeTool -p ${jmxPort + index}`,
      sstableloader: `BulkLoader --port ${nativePort} --storage-port ${storagePort}`,
    }

    await mkdir(join(data, 'bin'), { recursive: true })
    for (const [name, tool] of Object.entries(tools)) {
      const command = `exec '${java}' ${options.join(' ')} org.apache.cassandra.tools.${tool} "$@"`
      await writeFile(join(data, 'bin', name), `#!/bin/sh\n${command}\n`, { mode: 0o755 })
    }
  }

  return async (script, node = 0) => {
    const data = nodes[node]?.data
    if (data === undefined) throw new Error(`the cluster has no node with the index ${node}`)

    const env = { ...process.env, PATH: `${join(data, 'bin')}:${process.env['PATH']}` }
    const { stdout } = await run('sh', ['-ec', script.replaceAll(DEFAULT_DATA_FOLDER, data)], { env })
    return stdout
  }
}
