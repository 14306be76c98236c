/// <reference types="zod-openapi" />
import { z } from 'zod'
import { parseCode } from '../matches/lobbies/codes.ts'
import { matchResponse } from './match.ts'

export const lobbyCodeParams = z.object({
  code: z
    .string()
    .transform((value) => parseCode(value) ?? '')
    .refine((value) => value !== '', 'must be a code of eight characters, such as K7Q2-9XMA')
    .meta({ example: 'K7Q2-9XMA' }),
})

export const lobbyCodeResponse = z
  .strictObject({ match_id: matchResponse.shape.match_id })
  .meta({ id: 'LobbyCode' })
