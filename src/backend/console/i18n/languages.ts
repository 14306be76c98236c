import { RUSSIAN } from './messages.ru.ts'
import { ENGLISH, type Words } from './messages.ts'

/** The words for a language such as `ru-RU`. */
export function wordsFor(language: string): Words {
  return language.startsWith('ru') ? RUSSIAN : ENGLISH
}
