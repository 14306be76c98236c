import { checkOwnCassandra } from '../cassandra/start.ts'
import globalSetup from './global-setup.ts'
import { type ProjectConfig, skipProject } from './skip-project.ts'

/** These test files start Cassandra themselves, so this only checks that they can. */
export default async function setup(_globalConfig: unknown, project: ProjectConfig): Promise<void> {
  globalSetup()
  const failures = await checkOwnCassandra({ nodes: 1 })
  if (failures.length > 0) skipProject(project, 'a Cassandra node of their own', failures)
}
