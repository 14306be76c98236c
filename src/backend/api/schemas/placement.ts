/// <reference types="zod-openapi" />
import { z } from 'zod'
import { PLACEMENT_POLICY_NAMES } from '../../regions/placement/policies.ts'
import { regionName } from './session.ts'

const server = z.strictObject({ region: regionName, instance: z.string() })

export const placementExplanation = z
  .strictObject({
    policy: z.enum(PLACEMENT_POLICY_NAMES),
    ranked: z
      .array(
        server.extend({
          score: z.number().meta({
            description:
              'Lower is better. The unit is milliseconds, except for `round-robin`, where it is the position in the rotation.',
          }),
          why: z.string().meta({ example: 'latency: 24 ms (measured), load penalty: +12 ms (38% full)' }),
        }),
      )
      .meta({ description: 'The servers in the order that main would try them.' }),
    excluded: z
      .array(server.extend({ why: z.string().meta({ example: 'missed heartbeats' }) }))
      .meta({ description: 'The servers that main would skip.' }),
  })
  .meta({ id: 'PlacementExplanation' })

export type ExplanationView = z.infer<typeof placementExplanation>
