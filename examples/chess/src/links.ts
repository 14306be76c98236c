const readParam = (name: string) => new URLSearchParams(location.search).get(name)

/** A browser keeps one guest for each seat, so /?seat=2 is a second player. */
export const seat = Number(readParam('seat')) || 1
export const watchedId = readParam('watch')
export const inviteCode = () => readParam('join')

export const inviteLink = (code: string) => `${location.origin}/?join=${code}`
export const spectatorLink = (matchId: string) => `${location.origin}/?watch=${matchId}`

/** Keeps a reload from offering a used invitation. */
export function forgetInvite() {
  const url = new URL(location.href)
  url.searchParams.delete('join')
  history.replaceState(null, '', url)
}
