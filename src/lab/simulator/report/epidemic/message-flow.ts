import type { EpidemicReport } from '../../epidemic/report.ts'
import { nodeName } from '../../world/schedule.ts'
import type { EventLook, Ring, Section, StateLook } from '../../../../base/report.ts'
import type { Recording } from './recording.ts'

const EVENT_STYLES = {
  new: { words: 'brings the message', tone: 'blue', stays: true },
  again: { words: 'brings it again', tone: 'grey' },
  lost: { words: 'is lost', tone: 'red', isDashed: true },
} as const satisfies Readonly<Record<string, EventLook>>

const CHURN_STYLES = {
  goes: { words: 'goes down', tone: 'red' },
  comes: { words: 'comes up', tone: 'green' },
} as const satisfies Readonly<Record<string, EventLook>>

const STATES = {
  has: { words: 'have the message', tone: 'green' },
  lacks: { words: 'do not have it' },
  off: { words: 'are down', tone: 'red', isHollow: true },
} as const satisfies Readonly<Record<string, StateLook>>

/** Who told whom, with the slider that goes through it. */
export function messageFlow(
  { nodes, broadcasts }: EpidemicReport,
  recording: Recording,
  cursor: NonNullable<Ring['cursor']>,
): Section {
  const events = recording.events()
  const origin = broadcasts[0]?.origin ?? 0
  const churns = events.some(([, , , style]) => style === 'goes' || style === 'comes')
  const { off, ...usual } = STATES
  const which = broadcasts.length > 1 ? ', of the first broadcast' : ''
  return {
    title: 'Message flow',
    text: [
      `Each line is a message from node to node${which}. Play it, or move the slider: with the mouse, or with the arrow keys.`,
      ...(recording.leftOut > 0 ? [`The last ${recording.leftOut} events are left out.`] : []),
    ],
    parts: [
      {
        kind: 'ring',
        names: Array.from({ length: nodes }, (_, index) => nodeName(index)),
        looks: churns ? { ...EVENT_STYLES, ...CHURN_STYLES } : EVENT_STYLES,
        states: churns ? { ...usual, off } : usual,
        initial: Array.from({ length: nodes }, (_, index) => (index === origin ? 'has' : 'lacks')),
        counted: 'has',
        events,
        cursor,
      },
    ],
  }
}
