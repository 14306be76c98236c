// Runs and plays a project that `gamemesh new` has created.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { eventually } from '../eventually.ts'
import { ROOT } from '../project-files.ts'
import type { Env } from '../server-process.ts'

/** Jest sets NODE_ENV, which would change what Vite builds. */
const shellEnv = (env: Env = {}) => ({ ...process.env, NODE_ENV: undefined, NO_COLOR: '1', ...env })

/** Runs shell commands, and returns their standard output. */
export async function shell(commands: string, cwd: string, env?: Env): Promise<string> {
  const { stdout } = await promisify(execFile)('sh', ['-ec', commands], { cwd, env: shellEnv(env) }).catch(
    (error) => {
      throw new Error(`${error.message}\n${error.stdout}`)
    },
  )
  return stdout
}

/** Makes the players wait for each other. On a busy machine, each of them could otherwise get the computer. */
export function requireTwoPlayers(folder: string, queue = 'duel'): void {
  const path = join(folder, 'queues.json')
  const queues = JSON.parse(readFileSync(path, 'utf8'))
  queues[queue].min_players = 2
  writeFileSync(path, JSON.stringify(queues))
}

/** Creates, installs and builds a project whose queue requires two players. */
export async function createGame(folder: string, env?: Env): Promise<void> {
  await shell(`./bin/gamemesh.js new '${folder}'`, ROOT, env)
  await shell('npm install --prefer-offline --no-audit && npm run build', folder, env)
  requireTwoPlayers(folder)
}

/** Runs shell commands until the result is disposed of, which acts as Ctrl-C. Resolves once `url` responds. */
export async function startServing(
  commands: string,
  cwd: string,
  url: string,
  env?: Env,
): Promise<AsyncDisposable> {
  const child = spawn('sh', ['-ec', commands], { cwd, env: shellEnv(env), detached: true })
  const closed = once(child, 'close')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk))

  const hasExited = () => (child.exitCode ?? child.signalCode) !== null
  const stop = async () => {
    if (child.pid !== undefined && !hasExited()) process.kill(-child.pid, 'SIGINT')
    await closed
  }

  await eventually(`${url} responds`, async () => hasExited() || (await fetch(url)).ok).catch(stop)
  if (hasExited()) throw new Error(`"${commands}" did not serve ${url}:\n${output}`)
  return { [Symbol.asyncDispose]: stop }
}

/** A page, or one frame of the page that shows all seats. */
export type Seat = Pick<Page, 'getByRole' | 'locator'>

export const status = (seat: Seat, text: string) => seat.getByRole('status').getByText(text).waitFor()
export const button = (seat: Seat, name: string) => seat.getByRole('button', { name })
export const discs = (seat: Seat) => seat.locator('#board [data-seat]')

/** Waits for the match, and returns the player whose turn it is first. */
export async function inTurnOrder<T extends Seat>(a: T, b: T): Promise<[T, T]> {
  await Promise.all([status(a, 'turn'), status(b, 'turn')])
  return (await a.getByRole('status').innerText()) === 'Your turn' ? [a, b] : [b, a]
}

/** Drops a disc, and waits until the server has accepted it. */
export async function drop(seat: Seat, column: number): Promise<void> {
  await status(seat, 'Your turn')
  const count = await discs(seat).count()

  await button(seat, `Column ${column}`).click()
  await discs(seat).nth(count).waitFor()
}

/** Plays the first open column until the game against the computer ends. */
export async function playUntilEnd(seat: Seat): Promise<void> {
  await status(seat, 'Your turn')
  while (await button(seat, 'Resign').isVisible()) {
    const count = await discs(seat).count()
    await seat.getByRole('button', { name: 'Column', disabled: false }).first().click()
    await discs(seat).nth(count).waitFor()
    await seat
      .getByRole('status')
      .getByText(/^(You|Draw)/)
      .waitFor()
  }
}

export async function openSeats(page: Page, url: string): Promise<[Seat, Seat]> {
  await page.goto(`${url}/seats`)
  const seat = (index: number) => page.locator('iframe').nth(index).contentFrame()
  return inTurnOrder(seat(0), seat(1))
}

/** Opens the game, and follows its link to a second player. */
export async function openTwoTabs(page: Page, url: string): Promise<[Page, Page]> {
  await page.goto(url)
  const [other] = await Promise.all([
    page.context().waitForEvent('page'),
    page.getByRole('link', { name: 'Play against yourself in a new tab' }).click(),
  ])
  return inTurnOrder(page, other)
}
