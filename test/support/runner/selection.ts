/** Long campaigns, planted bugs and performance figures: `npm run test:deep` runs them, `npm test` does not. */
export function isDeep(file: string): boolean {
  return file.endsWith('.deep.test.ts')
}

/** Whether the file opens pages in a browser. */
export function needsBrowser(file: string): boolean {
  return file.replaceAll('\\', '/').includes('/test/browser/')
}

/** What a test file needs of Cassandra: nothing, a keyspace, or nodes that it configures, starts and stops itself. */
export type CassandraNeed = 'none' | 'keyspace' | 'own-node' | 'own-cluster'

/** Where several nodes are needed, three are: one for each data centre. */
export const NODES_OF_OWN_CLUSTER = 3

/**
 * Test files that talk to a real Cassandra: those under `test/` in a folder `cassandra` or called `cassandra.test.ts`,
 * and `*.cassandra.test.ts` anywhere. Folders `own-node` and `own-cluster` below `cassandra` hold those that start their
 * own. `test/backend` mirrors `src/backend`, so these names there mean the code, which needs none.
 */
export function needOf(file: string): CassandraNeed {
  const path = file.replaceAll('\\', '/')
  if (path.endsWith('.cassandra.test.ts')) return 'keyspace'
  const underTest = path.slice(path.lastIndexOf('/test/') + '/test'.length)
  if (underTest.startsWith('/backend/')) return 'none'
  if (underTest.includes('/cassandra/own-node/')) return 'own-node'
  if (underTest.includes('/cassandra/own-cluster/')) return 'own-cluster'
  return /\/cassandra(?:\/|\.test\.ts$)/.test(underTest) ? 'keyspace' : 'none'
}

/** Jest options that leave exactly these files out. They must be followed by another option, which ends their list. */
export function withoutFiles(files: readonly string[]): string[] {
  if (files.length === 0) return []
  return ['--testPathIgnorePatterns', '/node_modules/', ...files.map((file) => `^${literally(file)}$`)]
}

/** `RegExp.escape` is younger than the oldest Node that runs the tests. */
function literally(text: string): string {
  return text.replaceAll(/[^\w/-]/g, String.raw`\$&`)
}
