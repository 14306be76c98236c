// Runs in a report that is a file: brings its rings to life.
import { hydrate } from 'preact'
import { Ring } from './ring.tsx'

for (const container of document.querySelectorAll('[data-ring]'))
  hydrate(<Ring {...JSON.parse(container.nextElementSibling?.textContent ?? '')} />, container)
