import { expect, it } from '@jest/globals'
import { randomPlan } from '#support/simulation/fleet/fleet-plan.ts'
import { createServers, NO_STUDIO } from '#support/simulation/fleet/fleet-server.ts'
import { FleetWorld } from '#support/simulation/fleet/fleet-world.ts'
import { turnsPlan } from '#support/simulation/fleet/turns/turn-fleet.ts'
import { TurnPlayer } from '#support/simulation/fleet/turns/turn-player.ts'
import { testQueues } from '#support/memory-matches.ts'

it.each([
  { loss: 'the store', losesMesh: false },
  { loss: 'the store and the mesh', losesMesh: true },
])(
  '[MATCH-205] a site disconnects its players if it loses $loss, but not if the store stalls',
  async ({ losesMesh }) => {
    const world = new FleetWorld(1, { ...randomPlan(1, 0), ...turnsPlan() })
    const { scheduler, health, links } = world
    const servers = createServers(world, {}, { ...NO_STUDIO, queues: testQueues({}) })
    const players = ['region0', 'region1'].map(
      (name) => new TurnPlayer(world, `near-${name}`, [`http://${name}:8080`]),
    )
    for (const server of servers) server.start()
    for (const player of players) void player.play('duel')
    await scheduler.runUntil(5_000)

    const recover = world.queue.stall()
    await scheduler.runUntil(18_000)
    recover()
    await scheduler.runUntil(20_000)
    expect(players.flatMap(({ closeCodes }) => closeCodes)).toEqual([])

    health.sites.cutOff('dc3', scheduler.nowMs)
    if (losesMesh) links.cutOff = (...ends) => ends.includes('region0') && !ends.includes('near-region0')
    await scheduler.runUntil(35_000)

    expect(players.map(({ closeCodes }) => closeCodes[0])).toEqual([1012, undefined])
  },
)
