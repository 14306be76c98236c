import { CLIENTS, CSHARP } from '../conformance/clients.ts'
import { findSdk } from '../conformance/dotnet.ts'
import globalSetup from './global-setup.ts'
import { skipProject } from './skip-project.ts'

/** The files that test only C#. The scenarios skip just their C# tests. */
const CSHARP_FILES = {
  testRegex: [String.raw`/test/(deep|full)/conformance/csharp/.*\.test\.ts$`],
  testPathIgnorePatterns: [],
}

/** Builds the C# driver once for all workers. */
export default async function setup(): Promise<void> {
  globalSetup()
  const sdk = findSdk()
  if (!sdk.ok)
    skipProject(CSHARP_FILES, 'the .NET SDK (the C# client)', [{ provider: 'dotnet', reason: sdk.reason }])
  // A compiler error must not abort the whole run. The C# tests repeat the build and report the error.
  else if (CLIENTS.includes(CSHARP)) await CSHARP.command().catch(() => {})
}
