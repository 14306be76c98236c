import { errorMessage } from '#src/base/errors.ts'
import { BROWSER_ENDPOINT, startBrowser } from '../browser/browser.ts'
import globalSetup, { setEnv, teardownSteps } from './global-setup.ts'
import { type ProjectConfig, skipProject } from './skip-project.ts'

/** Starts one browser for all test files. */
export default async function setup(_globalConfig: unknown, project: ProjectConfig): Promise<void> {
  globalSetup()
  try {
    const browser = await startBrowser()
    teardownSteps.push(() => browser.close())
    setEnv(BROWSER_ENDPOINT, browser.wsEndpoint())
  } catch (error) {
    skipProject(project, 'a browser', [{ provider: 'Chromium or Chrome', reason: errorMessage(error) }])
  }
}
