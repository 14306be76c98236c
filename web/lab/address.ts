import { signal } from '@preact/signals'

/** The address holds the whole experiment: `#cluster?nodes=6&seed=2`. A copied one gives the same run. */
function read() {
  const [name = '', query = ''] = location.hash.slice(1).split('?')
  return { name, params: new URLSearchParams(query) }
}

export const address = signal(read())
addEventListener('hashchange', () => (address.value = read()))

/** For the run that is on the page already. */
export function setAddress(name: string, params: URLSearchParams): void {
  history.replaceState(undefined, '', `#${name}?${params}`)
}

export function goTo(name: string): void {
  location.hash = name
}
