/// <reference types="zod-openapi" />
import { z } from 'zod'

export const healthResponse = z.strictObject({ status: z.literal('ok') }).meta({ id: 'Health' })

export const readyResponse = z
  .strictObject({
    status: z.enum(['ready', 'unready']),
    checks: z.record(z.string(), z.string()).meta({
      description: 'Maps each dependency to "ok" or to a description of its problem.',
      example: { store: 'ok' },
    }),
  })
  .meta({ id: 'Readiness' })
