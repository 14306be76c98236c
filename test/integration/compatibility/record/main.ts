// `npm run fixtures` records the fixtures of the current minor version.
import { chmodSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, relative } from 'node:path'
import { checkUnreleased, fixtureFolder } from '../../../../scripts/release/fixtures.ts'
import { readVersion } from '../../../../scripts/release/version.ts'
import { openApiDocument } from '#src/backend/api/openapi/openapi.ts'
import { withEmbeddedTransfer } from '#src/backend/storage/embedded/transfer/transfer-store.ts'
import { RECORD_KINDS } from '#src/backend/storage/transfer.ts'
import { errorMessage } from '#src/base/errors.ts'
import { ROOT } from '#support/project-files.ts'
import { eventually } from '#support/eventually.ts'
import { Connection } from '../connection.ts'
import { Deployment } from '../deployment.ts'
import { recordLocalSave } from '../local-save.ts'
import { type Recording, replay } from '../replay.ts'
import { computeVectors, listNames } from '../vectors.ts'
import { playAfterRestart } from './after-restart.ts'
import { playBeforeExport } from './before-export.ts'
import { Recorder } from './recorder.ts'
import { SETTINGS } from './requests.ts'

/** Everything in the export has expired long ago, so a test that depends on the real date fails at once. */
const STARTED_AT_MS = Date.parse('2020-01-01T12:00:00Z')
/** Makes the webhook and one deadline due, but is too short to count as downtime in an asynchronous match. */
const DOWNTIME_MS = 120_000

/** Servers would generate secrets that look real. */
const SECRETS = {
  secret: 'this-cluster-secret-is-for-tests-only-000000',
  server_token_key: 'this-token-key-is-for-tests-only',
}

async function main(): Promise<void> {
  const version = readVersion(ROOT)
  checkUnreleased(ROOT, version)
  const target = fixtureFolder(ROOT, version)
  console.log(`Recording ${relative(ROOT, target)}, which takes about a minute.`)

  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-fixtures-'))
  using cleanup = new DisposableStack()
  cleanup.defer(() => rmSync(folder, { recursive: true }))
  const write = (name: string, content: unknown) =>
    writeFileSync(join(folder, name), `${JSON.stringify(content, undefined, 2)}\n`)

  cpSync(join(import.meta.dirname, 'game'), folder, { recursive: true })
  write('openapi.json', openApiDocument(version, 'main'))
  write('names.json', listNames())
  write('vectors.json', await computeVectors(folder))
  write('local-save.json', await recordLocalSave(folder))
  write('recording.json', await record(folder))

  const differences = await replay({ version: basename(target), folder })
  if (differences.length > 0)
    throw new Error(`the recording differs from its replay:\n${differences.join('\n')}`)

  rmSync(target, { recursive: true, force: true })
  cpSync(folder, target, { recursive: true })
}

/** Writes the export, and then continues on the original data, so that the recording does not depend on `import`. */
async function record(folder: string): Promise<Recording> {
  await using deployment = await Deployment.create(folder, SETTINGS)
  await withEmbeddedTransfer(deployment.dataDir, 'import', async (store) => {
    for (const [name, value] of Object.entries(SECRETS))
      await store.clusterValues.replace(name, undefined, value)
    await store.finishCreation()
  })

  deployment.setClock(STARTED_AT_MS)
  const played = await playBeforeExport(deployment)
  const restartedAtMs = deployment.nowMs() + DOWNTIME_MS

  const path = join(folder, 'export.jsonl')
  await deployment.run('export', path)
  chmodSync(path, 0o644)
  checkExport(readFileSync(path, 'utf8'))

  deployment.webhooks.length = 0
  deployment.acceptsWebhooks = true
  deployment.setClock(restartedAtMs)
  using connection = new Connection((await deployment.addServer()).url)
  const recorder = new Recorder(connection, restartedAtMs)
  await playAfterRestart(recorder, played, restartedAtMs)

  const { headers, body } = await eventually('the webhook arrives', () => deployment.webhooks[0])
  const { token } = played.tokens.operator
  const steps = [
    ...recorder.steps,
    { title: 'the pending webhook arrives', id: String(headers['webhook-id']), webhook: JSON.parse(body) },
    { title: 'the metrics keep their names', token, metrics: await connection.metricNames(token) },
  ]
  return { settings: SETTINGS, restartedAtMs, steps }
}

function checkExport(content: string): void {
  const missing = Object.keys(RECORD_KINDS).filter((kind) => !content.includes(`"kind":"${kind}"`))
  if (missing.length > 0)
    throw new Error(`the export has no ${missing.join(', ')}; write some in before-export.ts`)
  if (content.includes('timer by')) throw new Error('a timer fired before the export; try again')
}

try {
  await main()
} catch (error) {
  console.error(`fixtures: ${errorMessage(error)}`)
  process.exitCode = 1
}
