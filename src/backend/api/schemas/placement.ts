/// <reference types="zod-openapi" />
import { z } from 'zod'
import { PLACEMENT_POLICY_NAMES } from '../../regions/placement/policies.ts'
import { regionName } from './session.ts'

const server = z.strictObject({ region: regionName, instance: z.string() })

export const explanation = z
  .strictObject({
    policy: z.enum(PLACEMENT_POLICY_NAMES),
    ranked: z
      .array(
        server.extend({
          score: z.number().meta({
            description: 'Lower is better. Milliseconds, with `round-robin` the turns until it is next.',
          }),
          why: z.string().meta({ example: 'latency: 24 ms (measured), load penalty: +12 ms (38% full)' }),
        }),
      )
      .meta({ description: 'The servers in the order in which main would ask them.' }),
    excluded: z
      .array(server.extend({ why: z.string().meta({ example: 'missed heartbeats' }) }))
      .meta({ description: 'The servers that main would not ask.' }),
  })
  .meta({ id: 'PlacementExplanation' })

export type ExplanationView = z.infer<typeof explanation>
