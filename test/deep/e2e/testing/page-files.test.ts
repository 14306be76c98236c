import { symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from '@jest/globals'
import { bundleRules } from '#src/backend/rules-vm/bundle-rules.ts'
import { startMatch } from '#src/testing/index.ts'
import { ROOT } from '#support/project-files.ts'
import { useProjects } from '#support/rules-project.ts'

const RULES = `import { CARDS } from './cards'
const [card] = CARDS
const MOVES = {
  name: () => card.name,
  stored: () => ({ image: card.image }),
  formatted: () => \`url(\${card.image})\`,
  cloned: () => structuredClone(card.image),
}
export const reduce = (_state, { move }) => ({ state: MOVES[move]?.() ?? 0 })
export const view = (state) => state`

const CARDS = `import { memo, useState } from 'react'
import image from './ace.png'
import sound from './flip.mp3'
import styles from './cards.module.css'

export const CARDS = [{ name: 'ace', image, icon: <img src={image} /> }]
export const Card = memo(() => <audio className={styles.card} src={useState(sound)[0]} />)`

const PNG = Buffer.from('89504e470d0a1a0a', 'hex')

const writeProject = useProjects()

/** Writes rules that import their constants from a file of React components. */
function writeGame(source = RULES): string {
  const rules = writeProject(source)
  const files = { 'cards.tsx': CARDS, 'ace.png': PNG, 'flip.mp3': 'ID3\0', 'cards.module.css': '.card {}' }
  for (const [name, content] of Object.entries(files)) writeFileSync(join(dirname(rules), name), content)
  symlinkSync(join(ROOT, 'node_modules'), join(dirname(rules), 'node_modules'), 'junction')
  return rules
}

it('[RULES-2161, RULES-2162] rules can use the constants beside a React component, but not its image', async () => {
  const match = await startMatch(writeGame(), { players: ['ann'] })
  match.move('ann', 'name')
  expect(match.state).toBe('ace')

  for (const move of ['stored', 'formatted', 'cloned'])
    expect(() => match.move('ann', move)).toThrow(
      'cards.tsx imports ace.png, which only the page can use. Use an ID instead',
    )
})

it('[RULES-2162] rules that parse a file without ?raw do not load, and the error has the remedy', async () => {
  const rules = writeGame(`import words from './words.csv'\nwords.split(',')\n${RULES}`)
  writeFileSync(join(dirname(rules), 'words.csv'), 'cat,dog')
  await expect(startMatch(rules, { players: ['ann'] })).rejects.toThrow(
    /rules\.ts imports words\.csv.*add \?raw.*rules\.ts:2/,
  )
})

it('[RULES-2162] a changed image does not change the version of the rules', () => {
  const [original, changed] = [writeGame(), writeGame()]
  writeFileSync(join(dirname(changed), 'ace.png'), Buffer.concat([PNG, PNG]))
  expect(bundleRules(changed).digest).toBe(bundleRules(original).digest)
})
