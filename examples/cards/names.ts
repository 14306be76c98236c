import type { MatchPlayer } from '@gamemesh/client'

const ANIMALS = ['Otter', 'Fox', 'Panda', 'Koala', 'Tiger', 'Moose', 'Lynx', 'Whale', 'Raven', 'Gecko']
export const MAX_NAME_LENGTH = 20

export interface Profile {
  readonly name: unknown
}

/** Another player's profile can be any JSON value. The name can still contain HTML, so show it only as text. */
export function displayName(userId: string, players: readonly MatchPlayer<Profile>[]): string {
  const name = players.find((player) => player.userId === userId)?.profile?.name
  if (typeof name !== 'string') return nickname(userId)

  // A direction override would reverse the rest of the sentence around the name.
  const printable = name.replaceAll(/[\p{Control}\p{Bidi_Control}]/gu, '')
  return printable.trim().slice(0, MAX_NAME_LENGTH) || nickname(userId)
}

/** Derives a name such as "Otter 42" from a guest's ID, so that every page shows the same name. */
export function nickname(userId: string): string {
  // A computer's ID is its name after a tab.
  if (!userId.startsWith('guest-')) return userId.trim()

  const number = Number.parseInt(userId.slice(-8), 16)
  return `${ANIMALS[number % ANIMALS.length]} ${10 + (number % 89)}`
}
