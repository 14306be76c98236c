import { afterAll, beforeAll, it } from '@jest/globals'
import { installPackages, removePackages, runReadmeExamples } from '#support/installed-packages.ts'

beforeAll(installPackages)
afterAll(removePackages)

it.each(['24', '26'])('[PACK-4] the examples in all READMEs work on Node %s', (major) =>
  runReadmeExamples(major),
)
