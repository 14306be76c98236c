const CONNECTION_LABELS = { live: 'Online', reconnecting: 'Reconnecting…', ended: 'Offline' }

export function element(id: string): HTMLElement {
  const found = document.getElementById(id)
  if (!found) throw new Error(`index.html has no element with the ID "${id}".`)
  return found
}

/** Shows the elements that list this screen in their `data-screens` attribute, and hides the others. */
export function showScreen(
  screen: 'waiting' | 'lobby' | 'playing' | 'result' | 'error',
  status: string,
  detail = '',
) {
  document.body.dataset.screen = screen
  element('status').textContent = status
  element('detail').textContent = detail
}

export function showError(error: Error) {
  showScreen('error', 'You cannot play right now', error.message)
}

export function showConnection(state: keyof typeof CONNECTION_LABELS) {
  document.body.dataset.connection = state
  element('connection').textContent = CONNECTION_LABELS[state]
}
