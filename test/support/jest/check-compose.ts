import { COMPOSE_COMMAND, findCompose } from '../compose-command.ts'
import globalSetup from './global-setup.ts'
import { type ProjectConfig, skipProject } from './skip-project.ts'

/** Not every CI runner has a Docker engine, so these tests are required only where the Compose command is named. */
export default async function setup(_globalConfig: unknown, project: ProjectConfig): Promise<void> {
  globalSetup()
  const search = await findCompose()
  const isRequired = Boolean(process.env[COMPOSE_COMMAND])
  if (!search.ok) skipProject(project, 'a Docker engine and Compose', search.failures, isRequired)
}
