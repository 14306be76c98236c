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
export function commandOfWriter(version: string | undefined, command: string): string {
  return version === undefined
    ? `"gamemesh ${command}" with the version that wrote the data`
    : `"npx gamemesh@${version} ${command}"`
}
