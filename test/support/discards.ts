import type { ReportDiscard } from '#src/base/discards.ts'

/** For tests whose servers all run this version, and so must be able to read everything. */
export const failOnDiscard: ReportDiscard = (kind) => {
  throw new Error(`a server discarded data of the kind ${kind}`)
}
