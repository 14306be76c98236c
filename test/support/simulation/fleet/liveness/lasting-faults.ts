import { STATEMENT_KINDS, type StatementKind } from '../database/store-link.ts'
import type { FleetServer } from '../fleet-server.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { type FaultName, isClusterFault, type PlannedFault } from './planned-server.ts'

const RESTART_MS = 500

/** Starts the server, and schedules its fault. */
export function startWithFault(world: FleetWorld, server: FleetServer, fault: PlannedFault): void {
  const { scheduler, trace } = world
  const { name, onset, atMs, downMs, upMs } = fault
  const setFault = faultSwitches(world, server, fault)[name]
  const mayBecomeUnhealthy = fault.offsetMs === undefined && !isClusterFault(name)
  if (fault.isClockShared) world.storeClock = server.clock

  let recordEnd: (() => void) | undefined
  const turnOn = () => {
    trace.add('world', `the fault of ${server.name} is on`)
    setFault(true)
    if (mayBecomeUnhealthy) recordEnd = world.faultLog.begin('impaired', [server])
    if (downMs !== undefined) scheduler.after(downMs, turnOff)
  }
  const turnOff = () => {
    trace.add('world', `the fault of ${server.name} is off`)
    setFault(false)
    recordEnd?.()
    if (upMs !== undefined) scheduler.after(upMs, turnOn)
  }
  const begin = () => {
    world.fault(name, server.name)
    turnOn()
    if (onset !== 'while running') server.start()
  }

  if (onset === 'from boot') return begin()
  server.start()
  if (onset === 'from a restart') scheduler.at(atMs - RESTART_MS, () => server.powerOff())
  scheduler.at(atMs, begin)
}

/** Each function turns a fault on or off, from outside the server's code. */
function faultSwitches(
  world: FleetWorld,
  server: FleetServer,
  { isSilent = false, latencyMs = 0, offsetMs = 0, downMs = 0, isClockShared, stopsTimers }: PlannedFault,
): Record<FaultName, (isOn: boolean) => void> {
  const { mesh, scheduler } = world
  const { storeLink, clock, name } = server

  const blockStore = (kinds: readonly StatementKind[]) => (isOn: boolean) => {
    storeLink.blocked = isOn ? kinds : []
    storeLink.isSilent = isSilent
  }
  const blockMesh = (directions: readonly Set<string>[]) => (isOn: boolean) => {
    for (const hosts of directions) {
      if (isOn) hosts.add(name)
      else hosts.delete(name)
    }
  }
  const shiftClock = (isOn: boolean) => clock.jump(isOn ? offsetMs : -offsetMs)
  const freeze = (isOn: boolean) => {
    if (!isOn) return server.simProcess?.resume()
    if (isClockShared) scheduler.after(downMs, world.queue.stall())
    return stopsTimers ? server.simProcess?.suspend() : server.simProcess?.pause()
  }

  return {
    dead: () => server.lose(),
    'no store': blockStore(STATEMENT_KINDS),
    'no writes': blockStore(['write', 'conditional write']),
    'no conditional writes': blockStore(['conditional write']),
    'cut off': (isOn) => {
      blockStore(STATEMENT_KINDS)(isOn)
      blockMesh([mesh.blockedInbound, mesh.blockedOutbound])(isOn)
    },
    'slow store': () => (storeLink.latencyMs = latencyMs),
    'flapping store': blockStore(STATEMENT_KINDS),
    'mostly paused': freeze,
    suspended: freeze,
    'cluster suspended': freeze,
    'no mesh': blockMesh([mesh.blockedInbound, mesh.blockedOutbound]),
    'no inbound mesh': blockMesh([mesh.blockedInbound]),
    'no outbound mesh': blockMesh([mesh.blockedOutbound]),
    'flapping mesh': blockMesh([mesh.blockedInbound, mesh.blockedOutbound]),
    'clock ahead': shiftClock,
    'clock behind': shiftClock,
    'clock drift': () => clock.drift(offsetMs),
    'all clocks jump': shiftClock,
    'clock corrected after boot': shiftClock,
    'cluster clock corrected after boot': shiftClock,
    'clock jump reversed': shiftClock,
    'clock corrected by a restart': (isOn) => {
      shiftClock(isOn)
      if (isOn) return
      server.powerOff()
      scheduler.after(RESTART_MS, () => server.start())
    },
  }
}
