/** Where real time and real chance come from: a name of the global scope, or a method of one. */
const SOURCES: ReadonlyArray<readonly [name: string, method?: string]> = [
  ['setTimeout'],
  ['setInterval'],
  ['setImmediate'],
  ['queueMicrotask'],
  ['fetch'],
  ['Date', 'now'],
  ['Math', 'random'],
  ['performance', 'now'],
  ['AbortSignal', 'timeout'],
  ['crypto', 'randomUUID'],
  ['crypto', 'getRandomValues'],
]

/** Of a stack trace: the caller and its caller. */
const SHOWN_FRAMES = 2
/** Node's own code, including the HTTP client behind `fetch`, which is the undici package once that has been imported. */
const NODE_FRAME = /node:|wasm:|node_modules[\\/]undici[\\/]/
const EXPRESS_ROUTER_FRAME = /node_modules[\\/]router[\\/]/

/**
 * Detects real time and real randomness while a simulation runs: a timer left behind would fire into another simulation,
 * and one seed would take two courses. Replaces the global functions by ones that record each use.
 */
export class RealTimeGuard {
  readonly #uses: string[] = []
  readonly #restores: (() => void)[] = []

  watch(): void {
    for (const [name, method] of SOURCES) {
      if (method === undefined) this.#forbid(globalThis, name, name)
      else this.#forbid(Object(Reflect.get(globalThis, name)), method, `${name}.${method}`)
    }
  }

  /** Restores the global functions; returns the uses. */
  end(): readonly string[] {
    for (const restore of this.#restores.splice(0).toReversed()) restore()
    return this.#uses
  }

  #forbid(owner: object, name: string, shown: string): void {
    const descriptor = Object.getOwnPropertyDescriptor(owner, name)
    const original: unknown = Reflect.get(owner, name)
    if (typeof original !== 'function') return
    const recording = (...args: unknown[]): unknown => {
      const frames = callers()
      // Express defers the step after a router's last layer. As a microtask, it happens before virtual time advances.
      if (name === 'setImmediate' && EXPRESS_ROUTER_FRAME.test(frames[0] ?? '')) {
        const [callback, ...rest] = args as [(...values: unknown[]) => void, ...unknown[]]
        return void Promise.resolve().then(() => callback(...rest))
      }
      // Node's own work for something else in this process, such as the end of an earlier request.
      if (!frames.every((frame) => NODE_FRAME.test(frame))) {
        this.#uses.push(`${shown} ${frames.slice(0, SHOWN_FRAMES).join(' ')}`)
      }
      return Reflect.apply(original, owner, args)
    }
    Object.defineProperty(owner, name, { value: recording, configurable: true, writable: true })
    this.#restores.push(() => {
      if (descriptor) Object.defineProperty(owner, name, descriptor)
      else Reflect.deleteProperty(owner, name)
    })
  }
}

function callers(): readonly string[] {
  const { stack = '' } = new Error()
  // The first lines are the message, this function and the recording one.
  return stack
    .split('\n')
    .slice(3)
    .map((line) => line.trim())
}
