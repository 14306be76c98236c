import { readFileSync } from 'node:fs'
import { checkPackage, createPackageFromTarballData } from '@arethetypeswrong/core'
import { filterProblems } from '@arethetypeswrong/core/problems'
import { publint } from 'publint'
import { formatMessage } from 'publint/utils'

/** The packages contain only ES modules, so CommonJS type resolution is not checked. */
const RESOLUTIONS = ['node16-esm', 'bundler']

/** Returns the packaging problems that would affect the package's users. */
export async function lintPackage(tarball) {
  const bytes = readFileSync(tarball)
  const { messages, pkg } = await publint({ pack: { tarball: new Uint8Array(bytes).buffer } })
  const analysis = await checkPackage(createPackageFromTarballData(bytes))
  const problems = analysis.types
    ? RESOLUTIONS.flatMap((resolutionKind) => filterProblems(analysis, { resolutionKind }))
    : ['the package has no type declarations']
  return [
    ...messages.map((message) => formatMessage(message, pkg, { color: false }) ?? message.code),
    ...problems.map((problem) => JSON.stringify(problem)),
  ]
}
