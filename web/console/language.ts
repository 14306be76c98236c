import { messagesFor } from '../../src/backend/console/i18n/languages.ts'

export const strings = messagesFor(navigator.language)

/** Hours, minutes and seconds, as in the servers' logs of this machine's time. Before them the date, unless it is today. */
export function formatTime(ms: number): string {
  const date = new Date(ms)
  const isToday = date.toDateString() === new Date().toDateString()
  return date.toLocaleString(strings.locale, {
    ...(!isToday && { day: 'numeric', month: 'short' }),
    hour: '2-digit',
    minute: '2-digit',
    second: '2-digit',
    hourCycle: 'h23',
  })
}
