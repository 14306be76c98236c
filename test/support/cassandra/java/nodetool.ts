import { execFile } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { MODULE_ACCESS } from './jvm-flags.ts'

const run = promisify(execFile)

/** Where packages and images of Cassandra keep its data. */
const DEFAULT_DATA_FOLDER = '/var/lib/cassandra'

/** A shell in which `nodetool` talks to the node with this port, and the usual folder of data is that of this node. */
export async function createAdminShell(
  java: string,
  jars: string,
  jmxPort: number,
  dataFolder: string,
): Promise<(script: string) => Promise<string>> {
  const bin = join(dataFolder, 'bin')
  await mkdir(bin, { recursive: true })
  const options = [
    '-Xmx128m',
    '-XX:TieredStopAtLevel=1',
    '-XX:+UseSerialGC',
    // It keeps a history of its commands there.
    `-Duser.home='${dataFolder}'`,
    ...MODULE_ACCESS,
    `-cp '${jars}/*'`,
  ]
  const command = `exec '${java}' ${options.join(' ')} org.apache.cassandra.tools.NodeTool -p ${jmxPort} "$@"`
  await writeFile(join(bin, 'nodetool'), `#!/bin/sh\n${command}\n`, { mode: 0o755 })
  const environment = { ...process.env, PATH: `${bin}:${process.env['PATH']}` }
  return async (script) => {
    const { stdout } = await run('sh', ['-ec', script.replaceAll(DEFAULT_DATA_FOLDER, dataFolder)], {
      env: environment,
    })
    return stdout
  }
}
