import { CASSANDRA_IS_DISPOSABLE } from '../cassandra/settings.ts'
import { startCassandra } from '../cassandra/start.ts'
import globalSetup, { setEnv, teardownSteps } from './global-setup.ts'
import { type ProjectConfig, skipProject } from './skip-project.ts'

/** Starts one Cassandra node for all test files, unless `CASSANDRA_TEST_HOSTS` names a cluster. */
export default async function setup(_globalConfig: unknown, project: ProjectConfig): Promise<void> {
  const folder = globalSetup()
  console.error('\nWaiting for Cassandra')
  const outcome = await startCassandra({ folder })
  if (!outcome.ok) return skipProject(project, 'Cassandra', outcome.failures)
  teardownSteps.push(() => outcome.cluster.stop())
  if (process.env['CASSANDRA_TEST_HOSTS']) return
  setEnv('CASSANDRA_TEST_HOSTS', outcome.cluster.hosts.join(','))
  setEnv(CASSANDRA_IS_DISPOSABLE, 'true')
}
