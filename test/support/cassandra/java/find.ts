import { execFile } from 'node:child_process'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ProviderUnavailableError } from '../cluster.ts'

const run = promisify(execFile)

/** Cassandra 5.0 supports Java 11 and 17, and rejects newer versions. */
const REQUIRED_VERSION = '17'
const INSTALL_FOLDERS = [
  '/usr/lib/jvm',
  '/Library/Java/JavaVirtualMachines',
  '/opt/homebrew/opt',
  '/opt/java',
]

/** Finds the home folder of Java 17. Tries `JAVA_HOME`, then the usual install folders, and then `java` on the PATH. */
export async function findJava17(): Promise<string> {
  if (process.platform === 'win32')
    throw new ProviderUnavailableError('Cassandra does not run natively on Windows')
  const seen: string[] = []
  for (const command of await candidates()) {
    const found = await inspect(command)
    if (found?.version === REQUIRED_VERSION) return found.home
    if (found) seen.push(`${command} is ${found.version}`)
  }
  throw new ProviderUnavailableError(
    `no Java ${REQUIRED_VERSION} found (${seen.join(', ') || 'no java at all'}); ` +
      `to run these tests, install Java ${REQUIRED_VERSION} and Maven, or start Docker`,
  )
}

async function candidates(): Promise<string[]> {
  const homes: string[] = []
  if (process.env.JAVA_HOME) homes.push(process.env.JAVA_HOME)
  for (const folder of INSTALL_FOLDERS) {
    const names = await readdir(folder).catch(() => [])
    const matching = names.filter((name) => name.includes(REQUIRED_VERSION)).sort()
    for (const name of matching) homes.push(join(folder, name), join(folder, name, 'Contents', 'Home'))
  }
  return [...homes.map((home) => join(home, 'bin', 'java')), 'java']
}

async function inspect(command: string): Promise<{ version: string; home: string } | undefined> {
  try {
    const { stderr } = await run(command, ['-XshowSettings:properties', '-version'])
    const version = /java\.specification\.version = (\S+)/.exec(stderr)?.[1]
    const home = /java\.home = (.+)/.exec(stderr)?.[1]
    return version && home ? { version, home: home.trim() } : undefined
  } catch {
    return undefined
  }
}
