import { interleavedKafka } from './interleaved.ts'
import { efficient } from './owned.ts'
import { multi } from './stored.ts'

export const kafkas = {
  /** A single node owns all keys. */
  single: efficient,
  multi,
  efficient,
  interleaved: interleavedKafka(70),
  'interleaved-slow': interleavedKafka(290),
}
