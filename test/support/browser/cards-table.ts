import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { readProjectFile } from '../project-files.ts'

/** This player's timed turns end at once. No other turn times out, however slow the machine is. */
export const SLEEPER = 'Dee'
/** This player starts with only one card, an 8. */
export const WINNER = 'Max'
/** A game with this player is out of time at its first move. */
export const LATECOMER = 'Tim'
export const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true } as const

const importUrl = (path: string) => JSON.stringify(new URL(`../../../${path}`, import.meta.url).href)
/**
 * Wraps the example's rules. Only the timers, one hand and the source of randomness differ, so every run deals the same
 * cards. The seed was chosen for a short game in which an 8 is played.
 */
const RULES = `
import * as rules from ${importUrl('examples/cards/rules.js')}
import { seededStream } from ${importUrl('src/base/rng.ts')}

export const { view } = rules
export function reduce(state, event, context) {
  const stream = seededStream(266, JSON.stringify([state?.deck, state?.pile]))
  const random = () => stream.next()
  const outcome = rules.reduce(state, event, { ...context, random })
  const isComputerNext = outcome.turn?.length === 0
  if (outcome.error || isComputerNext || view(outcome.state, '').deadlineMs === null) return outcome
  const winner = outcome.state.seats.find(({ userId }) => userId === '${WINNER}')
  if (winner && event.type === 'start') winner.hand = ['8 of hearts']
  if (outcome.state.seats.some(({ userId }) => userId === '${LATECOMER}')) outcome.state.endsAtMs = context.nowMs
  return { ...outcome, timerAtMs: outcome.state.turn === '${SLEEPER}' ? context.nowMs : null }
}
`

/**
 * Writes a queue file for a repeatable card game, and returns its path. By default, a player waits for an opponent,
 * because the computer could otherwise arrive first on a busy machine.
 */
export function writeCardsQueue(folder: string, changes: object = { min_players: 2 }): string {
  const { cards } = JSON.parse(readProjectFile('examples/queues.json'))
  writeFileSync(join(folder, 'rules.mjs'), RULES)
  writeFileSync(
    join(folder, 'queues.json'),
    JSON.stringify({ cards: { ...cards, ...changes, rules: './rules.mjs' } }),
  )
  return join(folder, 'queues.json')
}

export async function openAs(page: Page, name: string, url: string): Promise<Page> {
  await page.addInitScript(`sessionStorage.guest = '${name}'`)
  await page.goto(url)
  return page
}

export const status = (page: Page, text: string | RegExp) =>
  page.getByRole('status').getByText(text).waitFor()
export const click = (page: Page, name: string) => page.getByRole('button', { name }).click()
