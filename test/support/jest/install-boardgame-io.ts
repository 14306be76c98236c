import { errorMessage } from '#src/base/errors.ts'
import { installBoardgameIO } from '../boardgame-io/install.ts'
import globalSetup from './global-setup.ts'
import { type ProjectConfig, skipProject } from './skip-project.ts'

/** Installs boardgame.io once for all workers. */
export default function setup(_globalConfig: unknown, project: ProjectConfig): void {
  globalSetup()
  try {
    installBoardgameIO()
  } catch (error) {
    skipProject(project, 'boardgame.io', [{ provider: 'npm', reason: errorMessage(error) }])
  }
}
