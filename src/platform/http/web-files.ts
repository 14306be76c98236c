import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Report } from '../../base/report.ts'
import type { HttpRequest, HttpResponse } from './messages.ts'
import { CONSOLE_PAGE_HEADERS } from './page-headers.ts'
import type { PlayersPage } from '../../gossiper/router.ts'
import { CSS, HTML, JAVASCRIPT, type Route } from './router.ts'

const TYPES: Readonly<Record<string, string>> = { js: JAVASCRIPT, css: CSS, svg: 'image/svg+xml' }

/** The names of these files change with their content. */
const FOREVER = { 'cache-control': 'public, max-age=31536000, immutable' }

/** The pages that `scripts/build-web.js` has built from `web`. */
const FOLDER = join(
  import.meta.dirname,
  import.meta.filename.endsWith('.ts') ? '../../../dist/web' : '../../web',
)
const ASSETS = join(FOLDER, 'assets')

/** What `web/render.tsx` makes of data. */
export interface PageTexts {
  /** One file that needs nothing else. */
  report(report: Report): string
  /** The page of a gossiper. */
  players(shown: PlayersPage, files: PageFiles): string
  /** The page of `gamemesh sim serve`. `simulation`: the options of its first run. */
  lab(simulation: object, files: PageFiles): string
}

export interface PageFiles {
  readonly script: string
  readonly styles: readonly string[]
}

/** Loaded when a page is asked for: few processes write one. */
export function pageTexts(): PageTexts {
  const { pages }: { pages: PageTexts } = createRequire(import.meta.url)(join(FOLDER, 'render.cjs'))
  return pages
}

/** The console, and the simulator, which runs in the browser. */
export function pageRoutes(): Route[] {
  return [
    fileRoute('/', join(FOLDER, 'console.html'), HTML, CONSOLE_PAGE_HEADERS),
    fileRoute('/lab', join(FOLDER, 'lab.html'), HTML, CONSOLE_PAGE_HEADERS),
    ...assetRoutes(),
  ]
}

/** The files of all pages. They are read when they are asked for, so that an idle server does not keep them in memory. */
export function assetRoutes(): Route[] {
  const files = readdirSync(ASSETS).filter((name) => !name.endsWith('.br'))
  return files.map((name) =>
    fileRoute(`/assets/${name}`, join(ASSETS, name), TYPES[name.split('.').at(-1) ?? ''] ?? '', FOREVER),
  )
}

/** The script and the styles of a page, for a server that writes the page itself. */
export function filesOfPage(name: string): PageFiles {
  const page = readFileSync(join(FOLDER, `${name}.html`), 'utf8')
  const [, script = ''] = /<script[^>]* src="([^"]+)"/.exec(page) ?? []
  const styles = [...page.matchAll(/<link[^>]* href="([^"]+\.css)"/g)].map(([, style = '']) => style)
  return { script, styles }
}

function fileRoute(
  path: string,
  file: string,
  contentType: string,
  headers: Readonly<Record<string, string>>,
): Route {
  const handle = (request: HttpRequest): HttpResponse => {
    const isCompressed = /\bbr\b/.test(String(request.headers['accept-encoding'])) && existsSync(`${file}.br`)
    return {
      status: 200,
      contentType,
      body: readFileSync(isCompressed ? `${file}.br` : file),
      headers: { ...headers, vary: 'accept-encoding', ...(isCompressed && { 'content-encoding': 'br' }) },
    }
  }
  return { method: 'GET', path, callers: 'everyone', quiet: true, handle }
}
