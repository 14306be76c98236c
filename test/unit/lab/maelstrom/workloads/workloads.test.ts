import { describe, expect, it } from '@jest/globals'
import { WORKLOADS, findVariant } from '#src/lab/maelstrom/workloads/workloads.ts'
import { VirtualNetwork } from '#support/maelstrom/virtual-network.ts'

const all = Object.entries(WORKLOADS).flatMap(([workload, { variants }]) =>
  Object.keys(variants).map((variant) => [workload, variant] as const),
)

describe('the workloads', () => {
  it.each(all)('%s %s has a program and a description', async (workload, variant) => {
    const found = findVariant(workload, variant)
    if (!found.ok) throw new Error(found.message)
    expect(WORKLOADS[workload]?.variants[variant]).toMatch(/^.{10,100}$/)
    const network = new VirtualNetwork(await found.load(), { nodes: 1 })
    expect(network.call('n0', { type: 'no-such-request' })).toMatchObject({ type: 'error', code: 10 })
  })

  it('have a default variant', () => {
    expect(findVariant('broadcast')).toMatchObject({ ok: true, name: 'batched' })
    for (const { variants, defaultVariant } of Object.values(WORKLOADS)) {
      expect(Object.keys(variants)).toContain(defaultVariant)
    }
  })

  it.each([
    ['toString', undefined, /^unknown workload: "toString"; choose from: echo, unique-ids, broadcast/],
    ['broadcast', 'fast', /^unknown variant of broadcast: "fast"; choose from: single, all-to-all, tree/],
  ])('are listed in the error for an unknown workload: %s %s', (workload, variant, message) => {
    expect(findVariant(workload, variant)).toEqual({ ok: false, message: expect.stringMatching(message) })
  })
})
