/** Stores and exports record the version of Gamemesh that wrote them, so that an error can name one that reads them. */

const VERSION = /^\d+\.\d+\.\d+(-[\w.-]+)?$/

/** Accepts only a version number, because messages put it in a command for the operator to run. */
export function parseVersion(value: unknown): string | undefined {
  return typeof value === 'string' && VERSION.test(value) ? value : undefined
}

export function describeWriter(version: string | undefined): string {
  return version === undefined ? 'another version of Gamemesh' : `Gamemesh ${version}`
}

/** Completes a sentence such as "run …". */
export function commandWithVersion(version: string | undefined, command: string): string {
  return version === undefined
    ? `"gamemesh ${command}" with the version that wrote the data`
    : `"npx gamemesh@${version} ${command}"`
}

/** Describes how to export a store in another format, and import it into a new store. */
export function describeMigration(
  version: string | undefined,
  variable: 'DATA_DIR' | 'CASSANDRA_KEYSPACE',
  value: string,
): string {
  return (
    `To keep the data, stop all servers, set ${variable}=${value}, and run ${commandWithVersion(version, 'export FILE')}. ` +
    `Then set ${variable} to a new name, and run "gamemesh import FILE" with this version`
  )
}

/**
 * A store records the latest version that has served or imported it, because only that version can export
 * all of its data.
 */
export function isLaterVersion(version: string, other: string | undefined): boolean {
  if (other === undefined) return true
  const [release = '', prerelease] = version.split(/-(.*)/)
  const [otherRelease = '', otherPrerelease] = other.split(/-(.*)/)

  if (release !== otherRelease) return sortsAfter(release, otherRelease)
  if (otherPrerelease === undefined) return false
  return prerelease === undefined || sortsAfter(prerelease, otherPrerelease)
}

/** True for the same or consecutive minor versions of one major version. */
export function canRunSideBySide(version: string, other: string): boolean {
  const [major, minor] = version.split('.')
  const [otherMajor, otherMinor] = other.split('.')
  return major === otherMajor && Math.abs(Number(minor) - Number(otherMinor)) <= 1
}

function sortsAfter(a: string, b: string): boolean {
  return a.localeCompare(b, 'en', { numeric: true }) > 0
}
