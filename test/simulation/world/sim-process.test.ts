import { describe, expect, it } from '@jest/globals'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { SimProcess, simRuntime } from '#support/simulation/world/sim-process.ts'

function world() {
  const scheduler = new Scheduler()
  const simProcess = new SimProcess('server', scheduler)
  const clock = new SimClock(scheduler)
  const runtime = simRuntime({ scheduler, seed: 1, simProcess, clock })
  return { scheduler, simProcess, clock, runtime }
}

describe('a simulated process', () => {
  it('[SIM-14] does not fire timers or receive responses after it is killed', async () => {
    const { scheduler, simProcess, runtime } = world()
    const steps: string[] = []
    void (async () => {
      steps.push('begun')
      await runtime.sleep(10)
      steps.push('went on')
    })()
    scheduler.after(5, () => simProcess.kill())
    scheduler.after(20, () => simProcess.deliver(() => steps.push('got a response')))
    await scheduler.runUntil(100)
    expect(steps).toEqual(['begun'])
    expect(simProcess.isAlive).toBe(false)
  })

  it('[SIM-14] queues events while paused, then handles them in order of arrival', async () => {
    const { scheduler, simProcess, runtime } = world()
    const steps: string[] = []
    void runtime.sleep(10).then(() => steps.push(`timer at ${scheduler.nowMs}`))
    scheduler.after(5, () => simProcess.pause())
    scheduler.after(20, () => simProcess.deliver(() => steps.push(`response at ${scheduler.nowMs}`)))
    scheduler.after(50, () => simProcess.resume())
    await scheduler.runUntil(100)
    expect(steps).toEqual(['timer at 50', 'response at 50'])
  })

  it('[SIM-14] stops its monotonic clock and its timers while suspended', async () => {
    const { scheduler, simProcess } = world()
    const steps: string[] = []
    for (const ms of [10, 60])
      simProcess.arm(ms, () => steps.push(`${simProcess.nowMs} at ${scheduler.nowMs}`))
    scheduler.after(5, () => simProcess.suspend())
    scheduler.after(35, () => simProcess.resume())
    await scheduler.runUntil(100)
    expect(steps).toEqual(['10 at 40', '60 at 90'])
  })

  it('[SIM-14] discards its queued input if it is killed while paused', async () => {
    const { scheduler, simProcess } = world()
    const steps: string[] = []
    simProcess.pause()
    simProcess.deliver(() => steps.push('held'))
    simProcess.kill()
    simProcess.resume()
    await scheduler.runUntil(10)
    expect(steps).toEqual([])
  })

  it('[SIM-14] calls each death listener once', () => {
    const { simProcess } = world()
    let notified = 0
    simProcess.onDeath(() => (notified += 1))
    const forget = simProcess.onDeath(() => (notified += 10))
    forget()
    simProcess.kill()
    simProcess.kill()
    expect(notified).toBe(1)
  })

  it('[SIM-14] keeps the true time right after a one-hour jump in either direction', async () => {
    for (const jumpMs of [3_600_000, -3_600_000]) {
      const { scheduler, clock, runtime } = world()
      const beforeMs = runtime.wallNowMs()
      expect(runtime.clockUncertaintyMs()).toBe(0)
      await scheduler.runUntil(1_000)
      expect(runtime.wallNowMs()).toBe(beforeMs + 1_000)
      clock.jump(jumpMs)
      expect(runtime.wallNowMs()).toBeGreaterThanOrEqual(beforeMs + 1_000)
      expect(runtime.wallNowMs() - runtime.clockUncertaintyMs()).toBeLessThanOrEqual(beforeMs + 1_000)
    }
  })
})
