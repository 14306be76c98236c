import { readString } from './json.ts'

export const MAX_NAME_LENGTH = 20

/** Returns a name that fits on one line. It can still look like HTML, so display it only as text. */
export function readName(profile: unknown): string {
  const name = readString(profile, 'name')?.slice(0, MAX_NAME_LENGTH) ?? ''
  return name.replace(/[\p{Cc}\p{Cs}\p{Bidi_Control}\s]+/gu, ' ').trim() || 'Anonymous'
}
