/// <reference types="zod-openapi" />
import { z } from 'zod'
import { PLACEMENT_POLICY_NAMES } from '../regions/placement/policies.ts'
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
              'The placement score in milliseconds; lower is better. For `round-robin`, it is the position in the rotation.',
          }),
          reason: z.string().meta({ example: 'latency: 24 ms (measured), load penalty: +12 ms (38% full)' }),
        }),
      )
      .meta({
        description:
          'The servers that could host the session, in the order that the main server would try them.',
      }),
    excluded: z
      .array(server.extend({ reason: z.string().meta({ example: 'missed heartbeats' }) }))
      .meta({ description: 'The servers that the main server would skip when placing the session.' }),
  })
  .meta({ id: 'PlacementExplanation' })

export type ExplanationView = z.infer<typeof placementExplanation>
