import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Report } from '../../base/report.ts'

/** The pages that `scripts/build-web.js` builds from `web/`. */
export const WEB_ROOT = join(
  import.meta.dirname,
  import.meta.filename.endsWith('.ts') ? '../../../dist/web' : '../../web',
)

/** Renders pages to HTML. `web/render.tsx` implements it. */
export interface PageRenderer {
  /** A self-contained report. */
  report(report: Report): string
  /** A gossiper's leaderboard. */
  players(page: PlayersPage, files: PageFiles): string
  /** The page of `gamemesh sim serve`. `simulation` holds the options of its first run. */
  lab(simulation: object, files: PageFiles): string
}

export interface PageFiles {
  readonly script: string
  readonly styles: readonly string[]
}

/** What a gossiper's page shows before its script has run. */
export interface PlayersPage {
  readonly node: string
  readonly total: number
  /** Absent until the visitor has provided the token. */
  readonly players?: readonly ShownPlayer[]
}

export interface ShownPlayer {
  readonly rank: number
  readonly id: string
  /** A string, because a score can exceed 2^53. */
  readonly score: string
  readonly updatedMs: number
}

/** Loads the renderer on first use, because most processes never render a page. */
export function loadPageRenderer(): PageRenderer {
  const { pages }: { pages: PageRenderer } = createRequire(import.meta.url)(join(WEB_ROOT, 'render.cjs'))
  return pages
}

/** The URLs of a built page's script and styles, for a server that renders the page itself. */
export function readPageFiles(name: string): PageFiles {
  const page = readFileSync(join(WEB_ROOT, `${name}.html`), 'utf8')
  const [, script = ''] = /<script[^>]* src="([^"]+)"/.exec(page) ?? []
  const styles = [...page.matchAll(/<link[^>]* href="([^"]+\.css)"/g)].map(([, style = '']) => style)
  return { script, styles }
}
