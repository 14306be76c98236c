import { messagesFor } from './i18n/languages.ts'
import { language } from '../components/language-switch.tsx'

export const strings = messagesFor(language)

/** Formats a time in the browser's time zone. Includes the date unless it is today. */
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

/** Formats an RFC 3339 time or a Unix time in milliseconds, in the browser's time zone. */
export function formatDateTime(time: string | number | undefined): string {
  if (time === undefined) return '-'
  return new Date(time).toLocaleString(strings.locale, {
    dateStyle: 'medium',
    timeStyle: 'medium',
    hourCycle: 'h23',
  })
}
