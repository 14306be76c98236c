import { readFileSync } from 'node:fs'
import { parseEnv } from 'node:util'
import { expect, it } from '@jest/globals'
import { RUSSIAN } from '../../../../scripts/reference/settings.ru.ts'
import { variables } from '#src/backend/config/variables.ts'
import { loaded } from './support.ts'

it('[CFG-1] .env.example lists every variable with its actual default, and sets none', () => {
  const example = readFileSync(new URL('../../../../.env.example', import.meta.url), 'utf8')
  const uncommented = parseEnv(example.replaceAll(/^#(?=[A-Z_]+=)/gm, ''))
  expect(Object.keys(uncommented).toSorted()).toEqual(Object.keys(variables).toSorted())
  expect(loaded(uncommented)).toEqual(loaded({}))
  expect(parseEnv(example)).toEqual({})
})

it('[CFG-1] each variable is described in both languages', () => {
  for (const { desc } of Object.values(variables)) expect(desc).toMatch(/^[\x20-\x7e]+$/)
  for (const { description } of Object.values(RUSSIAN)) expect(description).toMatch(/[а-я]/)
})
