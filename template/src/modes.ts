import { element } from './screen.ts'

const LEAVE_TIMEOUT_MS = 3000

/** Starts the mode that the address names, so that a reload returns to the same game. */
export async function startMode(playOnline: () => Promise<void>, leaveQueue: () => Promise<unknown>) {
  const mode = new URLSearchParams(location.search).get('local')

  async function switchTo(next: 'online' | 'computer' | 'pass') {
    // A ticket outlives its page by a few seconds, and would give another player an absent opponent. The timeout is
    // for a server that cannot be reached.
    await Promise.race([leaveQueue(), new Promise((resolve) => setTimeout(resolve, LEAVE_TIMEOUT_MS))])

    const query = new URLSearchParams(location.search)
    if (next === 'online') query.delete('local')
    else query.set('local', next)
    location.replace(`?${query}`)
  }

  element('play-online').onclick = () => switchTo('online')
  element('play-offline').onclick = () => switchTo('computer')
  element('pass-and-play').onclick = () => switchTo('pass')
  element(mode ? 'play-online' : 'local-modes').hidden = false

  if (!mode) return playOnline()

  // This import is lazy, so an online game downloads neither the engine nor the rules.
  const { playLocally } = await import('./local.ts')
  playLocally(mode)
}
