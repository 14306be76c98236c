import { expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { guardControlConnection } from '#src/backend/storage/cassandra/connection/connect.ts'
import { recordingLogger } from '#support/recording-logger.ts'

interface DriverInternals {
  controlConnection: { _refresh(): Promise<void>; _refreshControlConnection(): Promise<void> }
}

it('[CAS-8] overlapping refreshes of the control connection do not crash the process', async () => {
  const client = new cassandra.Client({ contactPoints: ['127.0.0.1:1'], localDataCenter: 'dc' })
  const { log, lines } = recordingLogger()
  guardControlConnection(client, log)
  const { controlConnection } = client as unknown as DriverInternals
  // Simulate a second refresh that has just reset the connection. The driver then reads a property of null.
  controlConnection._refreshControlConnection = async () => {}
  await controlConnection._refresh()
  expect(lines.join()).toContain('superseded by another')
  await client.shutdown()
})
