import { teardownSteps } from './global-setup.ts'

export default async function globalTeardown(): Promise<void> {
  for (const step of teardownSteps.splice(0).toReversed()) await step()
}
