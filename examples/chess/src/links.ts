const readParam = (name: string) => new URLSearchParams(location.search).get(name)

/** A browser keeps one guest for each seat, so /?seat=2 is a second player. */
export const seat = Number(readParam('seat')) || 1
export const watchedId = readParam('watch')
export const inviteCode = () => readParam('join')
export const gameId = () => readParam('game')

/** A link to a fragment does not load the page again, so it needs no server. */
export const OFFLINE_LINK = '#offline'
export const isOfflinePage = () => location.hash === OFFLINE_LINK

export const inviteLink = (code: string) => `${location.origin}/?join=${code}`
export const spectatorLink = (matchId: string) => `${location.origin}/?watch=${matchId}`

/** Returns the address of one of the player's games, or of the home page. */
export function pageLink(matchId?: string): string {
  const url = new URL('/', location.origin)
  if (seat !== 1) url.searchParams.set('seat', String(seat))
  if (matchId) url.searchParams.set('game', matchId)
  return url.href
}

/** Keeps a reload from offering a used invitation. */
export function forgetInvite() {
  const url = new URL(location.href)
  url.searchParams.delete('join')
  history.replaceState(null, '', url)
}
