import { createCard, element } from './dom.ts'
import type { LogEntry } from './rules.js'

const FLIGHT_MS = 600
/** The table is never further behind the game than this, however many entries arrive at once. */
const MAX_DELAY_MS = 1_200
/** Nobody could follow a faster card. */
const MIN_FLIGHT_MS = 80

const reducedMotion = matchMedia('(prefers-reduced-motion)')
let queue = Promise.resolve()
let queuedEntries = 0

/** Runs `update` after the queued animations, so that the table does not show a card before it lands. */
export function afterAnimations(update: () => void): void {
  queue = queue.then(update).catch(reportError)
}

/** Queues the animation of a log entry. A backlog plays faster, and an entry that is too late is skipped. */
export function animate(entry: LogEntry, me: string): void {
  // The drawer gets a `received` entry too, which has the cards.
  if (entry.type === 'drew' && entry.userId === me) return

  const dueAtMs = performance.now() + MAX_DELAY_MS
  queuedEntries += 1

  async function play() {
    const durationMs = Math.min(FLIGHT_MS, (dueAtMs - performance.now()) / queuedEntries)
    if (durationMs < MIN_FLIGHT_MS || reducedMotion.matches || document.hidden) return

    start(entry, me, durationMs)
    // Unlike an animation, a timer also finishes if the player switches to another tab.
    await new Promise((resolve) => setTimeout(resolve, durationMs))
  }

  function finish() {
    queuedEntries -= 1
    // A played card stays where it landed until the table catches up.
    if (queuedEntries === 0) element('flights').replaceChildren()
  }

  queue = queue.then(play).catch(reportError).then(finish)
}

function start(entry: LogEntry, me: string, durationMs: number): void {
  switch (entry.type) {
    case 'played':
      return showPlay(
        entry.card,
        entry.userId === me ? takeFromHand(entry.card) : findSeat(entry.userId),
        durationMs,
      )
    case 'drew':
      return showDraw(
        Array.from({ length: entry.count }, () => createCard('span')),
        findSeat(entry.userId),
        durationMs,
      )
    case 'received':
      return showDraw(
        entry.cards.map((card) => createCard('span', card)),
        element('hand'),
        durationMs,
      )
  }
}

function showPlay(card: string, from: HTMLElement, durationMs: number): void {
  const keyframes = [placeAt(from), { ...placeAt(element('pile')), rotate: '4deg', offset: 0.8 }]
  fly(createCard('span', card), [...keyframes, { ...keyframes[1], offset: 1 }], durationMs)
}

function showDraw(cards: HTMLElement[], to: HTMLElement, durationMs: number): void {
  for (const [index, card] of cards.entries()) {
    // Several cards fan out, so that each one is visible.
    const landed = {
      ...placeAt(to),
      transform: `rotate(${(index - (cards.length - 1) / 2) * 20}deg) translateY(-1em)`,
    }
    const keyframes = [
      placeAt(element('draw')),
      { ...landed, offset: 0.8, opacity: 1 },
      { ...landed, opacity: 0 },
    ]
    fly(card, keyframes, durationMs)
  }
}

function fly(card: HTMLElement, keyframes: Keyframe[], durationMs: number): void {
  element('flights').append(card)
  card.animate(keyframes, { duration: durationMs, fill: 'forwards' })
}

/** Centers a flying card on the target, with the target's height unless that is larger than the deck's. */
function placeAt(target: HTMLElement): Keyframe {
  const { x, y, width, height } = target.getBoundingClientRect()
  return {
    translate: `calc(${x + width / 2}px - 50%) calc(${y + height / 2}px - 50%)`,
    scale: Math.min(1, target.offsetHeight / element('draw').offsetHeight),
    easing: 'ease-in-out',
  }
}

/** After a reconnect, an entry can arrive when the table no longer has its card or its seat. */
function takeFromHand(card: string): HTMLElement {
  const button = element('hand').querySelector<HTMLElement>(`[aria-label="${card}"]`)
  if (button) button.style.visibility = 'hidden'
  return button ?? element('hand')
}

function findSeat(userId: string): HTMLElement {
  const selector = `[data-user-id="${CSS.escape(userId)}"] [data-cards]`
  return element('opponents').querySelector<HTMLElement>(selector) ?? element('opponents')
}
