import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type Browser, type BrowserServer, chromium } from 'playwright-core'
import { installTool } from '../../../scripts/install-tool.ts'
import { errorMessage } from '../../../src/base/errors.ts'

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
const UNPACKED = join(import.meta.dirname, '../../../node_modules/.cache/gamemesh/browser')
/** Use only the browser's bundled fonts, so that page widths are the same on every machine. */
const FONTS = `<?xml version="1.0"?>
<!DOCTYPE fontconfig SYSTEM "fonts.dtd">
<fontconfig><dir prefix="relative">fonts</dir><cachedir>${join(UNPACKED, 'fonts-cache')}</cachedir></fontconfig>
`

/** Opens a browser connection, which the test file must close. Closing it also closes any open pages. */
export async function openBrowser(): Promise<Browser> {
  const endpoint = process.env[BROWSER_ENDPOINT]
  return endpoint === undefined ? chromium.launch(await launchOptions()) : chromium.connect(endpoint)
}

/** One browser process for all test files. */
export async function startBrowser(): Promise<BrowserServer> {
  const signals = { handleSIGINT: false, handleSIGTERM: false, handleSIGHUP: false }
  return chromium.launchServer({ ...(await launchOptions()), ...signals, host: '127.0.0.1' })
}

/** Uses the system's Chromium if there is one, and the build from npm otherwise. */
async function launchOptions() {
  const args = ['--disable-gpu', '--font-render-hinting=none']
  const installed = SYSTEM_BROWSERS.find((path) => existsSync(path))
  if (installed !== undefined) return { executablePath: installed, args }
  if (process.platform !== 'linux') throw new Error('install Google Chrome; the bundled browser needs Linux')
  if (!existsSync(UNPACKED)) await download()
  return {
    executablePath: join(UNPACKED, 'chromium'),
    args,
    env: { ...process.env, FONTCONFIG_FILE: join(UNPACKED, 'fonts.conf') },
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
