import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type Browser, type BrowserServer, chromium, type LaunchOptions } from 'playwright-core'
import { installTool } from '../../../scripts/install-tool.ts'
import { errorMessage } from '#src/base/errors.ts'

/** Holds the address of the browser that Jest's global setup starts for all test files. */
export const BROWSER_ENDPOINT = 'GAMEMESH_TEST_BROWSER'

const SYSTEM_BROWSERS = [
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
  'C:/Program Files/Google/Chrome/Application/chrome.exe',
  'C:/Program Files (x86)/Microsoft/Edge/Application/msedge.exe',
]
/** Replaces Playwright's 30 seconds, which a busy machine can reach. */
const TIMEOUT_MS = 120_000
const UNPACKED = join(import.meta.dirname, '../../../node_modules/.cache/gamemesh/browser')
/** Use only the browser's bundled fonts, so that page widths are the same on every machine. */
const FONTS = `<?xml version="1.0"?>
<!DOCTYPE fontconfig SYSTEM "fonts.dtd">
<fontconfig><dir prefix="relative">fonts</dir><cachedir>${join(UNPACKED, 'fonts-cache')}</cachedir></fontconfig>
`

/** Opens a browser connection, which the test file must close. Closing it also closes any open pages. */
export async function openBrowser(): Promise<Browser> {
  const endpoint = process.env[BROWSER_ENDPOINT]
  const browser = await (endpoint
    ? chromium.connect(endpoint)
    : launch((options) => chromium.launch(options)))
  return browser.on('context', (context) => context.setDefaultTimeout(TIMEOUT_MS))
}

/** One browser process for all test files. */
export function startBrowser(): Promise<BrowserServer> {
  const signals = { handleSIGINT: false, handleSIGTERM: false, handleSIGHUP: false }
  return launch((options) => chromium.launchServer({ ...options, ...signals, host: '127.0.0.1' }))
}

/** Prefers the headless build from npm, because a desktop browser needs five times as much CPU time to open a page. */
async function launch<T>(start: (options: LaunchOptions) => Promise<T>): Promise<T> {
  const args = ['--disable-gpu', '--font-render-hinting=none']

  try {
    if (process.platform !== 'linux' || process.arch !== 'x64')
      throw new Error('install Google Chrome; the bundled browser needs Linux on x64')
    if (!existsSync(UNPACKED)) await download()

    const env = { ...process.env, FONTCONFIG_FILE: join(UNPACKED, 'fonts.conf') }
    return await start({ executablePath: join(UNPACKED, 'chromium'), args, env })
  } catch (error) {
    const installed = SYSTEM_BROWSERS.find((path) => existsSync(path))
    if (installed === undefined) throw error
    return start({ executablePath: installed, args })
  }
}

/** Two runs may download concurrently, so each uses a separate folder. The first to finish renames its folder. */
async function download(): Promise<void> {
  console.error('\nDownloading Chromium (once)')
  await mkdir(dirname(UNPACKED), { recursive: true })
  const folder = await mkdtemp(`${UNPACKED}-`)
  try {
    const tool = installTool('chromium', folder)
    execFileSync(process.execPath, [join(tool, 'unpack.js')], { env: { ...process.env, TMPDIR: folder } })
    await rm(tool, { recursive: true })
    await writeFile(join(folder, 'fonts.conf'), FONTS)
    await rename(folder, UNPACKED)
  } catch (error) {
    if (existsSync(UNPACKED)) return
    const remedy = 'check that npm can reach its registry, or install Chromium or Google Chrome'
    throw new Error(`cannot download Chromium; ${remedy}\n${errorMessage(error)}`, { cause: error })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
