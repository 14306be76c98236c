// Drives the installed Firefox and WebKit. Playwright needs its own patched builds, which no player has.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { WebSocket } from 'ws'
import { eventually } from '../eventually.ts'
import { freePorts } from '../ports.ts'

/** The only tab of a browser process. Await each call before you make the next one. */
export interface Tab {
  goto(url: string): Promise<unknown>
  /** Returns the expression's value as a string. */
  evaluate(expression: string): Promise<string>
}

/** Starts Firefox with a new profile in `folder`, and drives it with WebDriver BiDi. */
export async function openFirefox(cleanup: AsyncDisposableStack, folder: string): Promise<Tab> {
  const port = await freePorts(1)
  const profile = mkdtempSync(join(folder, 'firefox-'))
  await launch(cleanup, 'firefox', ['--headless', '--profile', profile, `--remote-debugging-port=${port}`])
  const socket = await eventually('Firefox starts', async () => {
    const attempt = new WebSocket(`ws://127.0.0.1:${port}/session`)
    await once(attempt, 'open')
    return attempt
  })

  // The session subscribes to no events, so the next message is the response.
  async function send(method: string, params: object) {
    socket.send(JSON.stringify({ id: 0, method, params }))
    const [text] = await once(socket, 'message')
    const { error, result } = JSON.parse(text)
    if (error || result.type === 'exception') throw new Error(`${method} failed: ${text}`)
    return result
  }

  await send('session.new', { capabilities: {} })
  const { context } = await send('browsingContext.create', { type: 'tab' })
  return {
    goto: (url) => send('browsingContext.navigate', { context, url, wait: 'complete' }),
    async evaluate(expression) {
      const params = { expression: `String(${expression})`, target: { context }, awaitPromise: false }
      return (await send('script.evaluate', params)).result.value
    },
  }
}

/** Starts WebKitGTK on a virtual display, and drives it with classic WebDriver. */
export async function openWebKit(cleanup: AsyncDisposableStack): Promise<Tab> {
  const port = await freePorts(1)
  // The virtual display has no GPU. WebKit would paint on an emulated one, in a thread that can crash the page.
  const env = { WEBKIT_SKIA_ENABLE_CPU_RENDERING: '1' }
  await launch(cleanup, 'xvfb-run', ['--auto-servernum', 'WebKitWebDriver', `--port=${port}`], env)

  async function post(path: string, body: object) {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${path} failed: ${text}`)
    return JSON.parse(text).value
  }

  const { sessionId } = await eventually('WebKit starts', () => post('/session', { capabilities: {} }))
  return {
    goto: (url) => post(`/session/${sessionId}/url`, { url }),
    evaluate: (expression) =>
      post(`/session/${sessionId}/execute/sync`, { script: `return String(${expression})`, args: [] }),
  }
}

/** Starts a process group, so that the cleanup also ends the program's children. */
async function launch(
  cleanup: AsyncDisposableStack,
  program: string,
  args: string[],
  env?: NodeJS.ProcessEnv,
): Promise<void> {
  const child = spawn(program, args, { stdio: 'ignore', detached: true, env: { ...process.env, ...env } })
  await once(child, 'spawn')
  const exited = once(child, 'exit')
  cleanup.defer(async () => {
    process.kill(-Number(child.pid))
    await exited
  })
}

/** Returns an expression for the first element that matches the selector. */
export const query = (selector: string) => `document.querySelector(${JSON.stringify(selector)})`

export async function click(tab: Tab, selector: string): Promise<void> {
  await eventually(`${selector} exists`, () => tab.evaluate(`${query(selector)}.click()`))
}

/** Waits until the element's visible text matches, and returns that text. */
export function waitForText(tab: Tab, selector: string, pattern: RegExp): Promise<string> {
  return eventually(`${selector} matches ${pattern}`, async () => {
    const text = await tab.evaluate(`${query(selector)}.innerText`)
    if (!pattern.test(text)) throw new Error(`the text is "${text}"`)
    return text
  })
}
