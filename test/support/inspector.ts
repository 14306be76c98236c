import { once } from 'node:events'
import type { Debugger } from 'node:inspector'
import { SourceMap } from 'node:module'
import { readFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { WebSocket } from 'ws'
import { eventually } from './eventually.ts'

/** A debugger that speaks the inspector protocol and follows source maps, as an editor does. */
export class Inspector {
  readonly #socket: WebSocket
  readonly #responses = new Map<number, { result?: unknown; error?: unknown }>()
  readonly #scripts: Debugger.ScriptParsedEventDataType[] = []
  #pause: Debugger.PausedEventDataType | undefined
  #lastId = 0

  private constructor(url: string) {
    this.#socket = new WebSocket(url).on('message', (data: Buffer) => {
      const { id, method, params, ...response } = JSON.parse(String(data))
      if (id) this.#responses.set(id, response)
      if (method === 'Debugger.scriptParsed') this.#scripts.push(params)
      if (method === 'Debugger.paused') this.#pause = params
    })
  }

  static async attach(port: number): Promise<Inspector> {
    const url = await eventually('the inspector listens', async () => {
      const targets = await (await fetch(`http://127.0.0.1:${port}/json`)).json()
      return String(Object(targets)[0].webSocketDebuggerUrl)
    })
    const inspector = new Inspector(url)
    await once(inspector.#socket, 'open')
    await inspector.send('Debugger.enable')
    await inspector.send('Runtime.runIfWaitingForDebugger')
    return inspector
  }

  async send(method: string, params?: object) {
    const id = ++this.#lastId
    this.#socket.send(JSON.stringify({ id, method, params }))
    const { result, error } = await eventually(`${method} returns`, () => this.#responses.get(id))
    if (error) throw new Error(`${method} failed: ${JSON.stringify(error)}`)
    return Object(result)
  }

  /** Waits until the file's current content is loaded, and sets a breakpoint on the first line that contains `code`. */
  async breakAt(file: string, code: string): Promise<void> {
    const { href } = pathToFileURL(file)
    const content = readFileSync(file, 'utf8')
    const lineNumber = content.split('\n').findIndex((line) => line.includes(code))

    const location = await eventually(`a script contains "${code}" of ${file}`, async () => {
      for (const { url, scriptId, sourceMapURL } of this.#scripts) {
        if (url === href && !sourceMapURL) return { url, lineNumber }
        if (!sourceMapURL?.startsWith('data:')) continue

        const payload = Object(await (await fetch(sourceMapURL)).json())
        if (payload.sourcesContent?.[payload.sources.indexOf(href)] !== content) continue

        const map = new SourceMap(payload)
        const start = { scriptId, lineNumber: 0 }
        for (const place of (await this.send('Debugger.getPossibleBreakpoints', { start })).locations) {
          const origin = Object(map.findEntry(place.lineNumber, place.columnNumber))
          if (origin.originalSource === href && origin.originalLine === lineNumber) return { ...place, url }
        }
      }
      return undefined
    })
    await this.send('Debugger.setBreakpointByUrl', location)
  }

  paused(): Promise<Debugger.PausedEventDataType> {
    return eventually('the process pauses', () => this.#pause)
  }

  /** Waits for a pause, and evaluates the expression there. */
  async read(expression: string): Promise<unknown> {
    const callFrameId = (await this.paused()).callFrames[0]?.callFrameId
    const params = { callFrameId, expression, returnByValue: true }
    return (await this.send('Debugger.evaluateOnCallFrame', params)).result.value
  }

  /** Waits for a pause, removes its breakpoint, and continues. */
  async resume(): Promise<void> {
    const { hitBreakpoints = [] } = await this.paused()
    for (const breakpointId of hitBreakpoints) await this.send('Debugger.removeBreakpoint', { breakpointId })
    this.#pause = undefined
    await this.send('Debugger.resume')
  }

  [Symbol.dispose](): void {
    this.#socket.terminate()
  }
}
