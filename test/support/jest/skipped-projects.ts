/** Passes the skipped projects from the global setup to the workers, as JSON. */
export const SKIPPED_PROJECTS = 'GAMEMESH_TEST_SKIPPED_PROJECTS'

interface SkippedProject {
  readonly include: readonly string[]
  readonly exclude: readonly string[]
  readonly message: string
}

export function readSkippedProjects(): SkippedProject[] {
  return JSON.parse(process.env[SKIPPED_PROJECTS] ?? '[]')
}

export function isSkipped(path: string): boolean {
  const matches = (pattern: string) => new RegExp(pattern).test(path)
  return readSkippedProjects().some(({ include, exclude }) => include.some(matches) && !exclude.some(matches))
}
