import { describe, expect, it } from '@jest/globals'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parseEnv } from 'node:util'
import { PAGES, configurationTable, envExample, tableIn, withTable } from '../../../scripts/config-docs.ts'
import { RUSSIAN } from '../../../scripts/config-docs.ru.ts'
import { variables } from '../../../src/backend/config/variables.ts'
import { loaded } from './support.ts'

const root = new URL('../../../', import.meta.url)

function readDocument(file: string): string {
  try {
    return readFileSync(new URL(file, root), 'utf8')
  } catch (error) {
    throw new Error(`${fileURLToPath(new URL(file, root))} cannot be read; "npm run docs:config" needs it`, {
      cause: error,
    })
  }
}

describe('documents made from the table of variables ("npm run docs:config" writes them)', () => {
  it('[CFG-14] .env.example is the one that the table gives', () => {
    expect(readDocument('.env.example')).toBe(envExample())
  })

  it('[CFG-14] .env.example names every variable, and its defaults are those of an empty environment', () => {
    const uncommented = parseEnv(envExample().replaceAll(/^#(?=[A-Z_]+=)/gm, ''))
    expect(Object.keys(uncommented).toSorted()).toEqual(Object.keys(variables).toSorted())
    expect(loaded(uncommented)).toEqual(loaded({}))
    expect(parseEnv(envExample())).toEqual({})
  })

  it.each(PAGES)('[CFG-14] %s holds the table', (file, table) => {
    expect(tableIn(readDocument(file))).toBe(table())
  })

  it('[CFG-14] .env.example says nothing of a variable without a default and without consequence', () => {
    expect(envExample()).toContain('(Cassandra)\n#CASSANDRA_USERNAME=\n')
    expect(envExample()).toContain('# Default: no limit\n#REGION_CAPACITY=\n')
    expect(configurationTable('en')).toContain('| `CASSANDRA_USERNAME` | Cassandra | — |')
  })

  it('[CFG-14] each variable is described in both languages', () => {
    for (const { desc } of Object.values(variables)) expect(desc).toMatch(/^[\x20-\x7e]+$/)
    for (const { description } of Object.values(RUSSIAN)) expect(description).toMatch(/[а-я]/)
  })

  it('[CFG-14] the table replaces what stands between the markers, and nothing is written without them', () => {
    const [begin, end] = ['<!-- configuration -->', '<!-- /configuration -->']
    const page = `before\n${begin}\nold\n${end}\nafter\n`
    expect(withTable(page, 'new')).toBe(`before\n${begin}\n\nnew\n\n${end}\nafter\n`)
    expect(withTable('no markers', 'new')).toBeUndefined()
    expect(withTable(`${end}${begin}`, 'new')).toBeUndefined()
    expect(withTable(page + page, 'new')).toBeUndefined()
  })
})
