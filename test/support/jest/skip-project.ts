import type { ProviderFailure } from '../cassandra/cluster.ts'
import { setEnv } from './global-setup.ts'
import { readSkippedProjects, SKIPPED_PROJECTS } from './skipped-projects.ts'

/** The fields we use from the project configuration that Jest passes to `globalSetup`. */
export interface ProjectConfig {
  readonly testRegex: readonly string[]
  readonly testPathIgnorePatterns: readonly string[]
}

/**
 * Skips the files of a project whose service cannot run on this machine.
 * If they are required, as in CI, they run and fail.
 */
export function skipProject(
  project: ProjectConfig,
  service: string,
  failures: readonly ProviderFailure[],
  isRequired = Boolean(process.env['CI']),
): void {
  const reasons = failures.map(
    ({ provider, reason }) => `  ${provider}: ${reason.replaceAll('\n', '\n    ')}`,
  )
  const message = [`Cannot run the tests that need ${service}:`, ...reasons].join('\n')
  if (isRequired) return console.error(message)
  const skipped = { include: project.testRegex, exclude: project.testPathIgnorePatterns, message }
  setEnv(SKIPPED_PROJECTS, JSON.stringify([...readSkippedProjects(), skipped]))
}
