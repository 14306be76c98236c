import { silentLogger } from '#src/base/logger-port.ts'
import { seededStream } from '#src/base/rng.ts'
import type { StartCommand } from '#src/backend/sessions/decide.ts'
import type { SessionSettings } from '#src/backend/sessions/session.ts'
import { Coordinator } from './coordinator.ts'
import { CrashPlan, DatabaseHealth } from './faults.ts'
import type { Consistency, DataCenter } from './sites.ts'
import { SimDatabase } from './sim-database.ts'
import { SimTables } from './sim-tables.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimClock } from '../../world/sim-clock.ts'
import { SimProcess, simRuntime } from '../../world/sim-process.ts'
import { Tally } from '#src/lab/simulator/world/trace.ts'
import { SessionRepository } from '#src/backend/storage/cassandra/sessions/session-repository.ts'

const CALL_MS = 5_000
const SWEEP = { pageSize: 100, concurrency: 8, pauseMs: 100, passIntervalMs: CALL_MS / 2 }

/** Creates production repositories on one simulated database, for regression tests of bugs that random seeds found. */
export function repositoryOnTables(sessionSettings: SessionSettings, consistency: Consistency) {
  const scheduler = new Scheduler()
  const database = new SimDatabase()
  const health = new DatabaseHealth()
  const events = { sessionExpired: () => {} }

  const open = (name: string, dc: DataCenter = 'dc1', clock = new SimClock(scheduler)) => {
    const simProcess = new SimProcess(name, scheduler)
    const crashes = new CrashPlan(new Tally())
    const runtime = simRuntime({ scheduler, seed: 1, simProcess, clock })
    const random = seededStream(1, name)
    const deps = { health, scheduler, simProcess, dc, random, crashes, injectedFaults: new Tally() }
    const tables = new SimTables(database, consistency, new Coordinator(deps))
    const store = new SessionRepository({
      tables,
      sessionSettings,
      runtime,
      events,
      log: silentLogger,
      sweep: SWEEP,
    })
    const play = async <T>(work: Promise<T>) => {
      const outcome = work.catch((error: unknown) => error)
      await scheduler.runUntil(scheduler.nowMs + CALL_MS)
      return simProcess.isAlive ? outcome : 'dead'
    }
    const command = (sessionId: string, overrides: Partial<StartCommand> = {}): StartCommand => ({
      sessionId,
      userId: 'user',
      region: 'eu',
      nowMs: runtime.wallNowMs(),
      idFrom: 'here',
      mayRepeat: true,
      ...overrides,
    })
    return {
      crashes,
      tables,
      runtime,
      command,
      play,
      /** Starts the repair sweep and lets it finish a pass. */
      sweep: () => play(Promise.resolve(store.run())),
      relocate: (sessionId: string, to: string) =>
        play(store.relocate(sessionId, { to, nowMs: runtime.wallNowMs() }, runtime.deadline(CALL_MS))),
      start: (sessionId: string, overrides?: Partial<StartCommand>) =>
        play(store.start(command(sessionId, overrides), runtime.deadline(CALL_MS))),
      exit: (sessionId: string) =>
        play(store.exit(sessionId, runtime.wallNowMs(), runtime.deadline(CALL_MS))),
      erase: () => play(store.eraseUser('user', runtime.deadline(CALL_MS))),
      find: (sessionId: string) =>
        play(store.find(sessionId, runtime.wallNowMs(), runtime.deadline(CALL_MS))),
    }
  }
  return { scheduler, database, health, open }
}
