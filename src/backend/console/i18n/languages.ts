import { RUSSIAN } from './messages.ru.ts'
import { ENGLISH, type Words } from './messages.ts'

/** Returns the messages for a language tag such as `ru-RU`. The default is English. */
export function wordsFor(language: string): Words {
  return language.startsWith('ru') ? RUSSIAN : ENGLISH
}
