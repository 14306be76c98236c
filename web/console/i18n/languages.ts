import { RUSSIAN } from './messages.ru.ts'
import { ENGLISH, type Messages } from './messages.ts'

/** Returns the messages for a language tag such as `ru-RU`. The default is English. */
export function messagesFor(language: string): Messages {
  return language.startsWith('ru') ? RUSSIAN : ENGLISH
}
