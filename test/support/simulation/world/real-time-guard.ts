/**
 * The globals that expose real time or real randomness. Each entry has the global's name and, optionally, a method
 * name.
 */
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

/** The number of stack frames to report for each use. */
const SHOWN_FRAMES = 2
/**
 * Matches stack frames in Node itself. The undici package counts as part of Node, because importing it makes it handle
 * `fetch` calls.
 */
const NODE_FRAME = /node:|wasm:|node_modules[\\/]undici[\\/]/
const EXPRESS_ROUTER_FRAME = /node_modules[\\/]router[\\/]/

/**
 * Wraps global functions to detect code that uses real time or real randomness during a simulation. Such code makes a
 * run nondeterministic, and a leftover timer could fire during another simulation.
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

  /** Restores the global functions, and returns the calls that were detected. */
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
      // Express calls `setImmediate` after a router's last layer. Run the callback as a microtask, so that it finishes
      // before virtual time advances.
      if (name === 'setImmediate' && EXPRESS_ROUTER_FRAME.test(frames[0] ?? '')) {
        const [callback, ...rest] = args as [(...values: unknown[]) => void, ...unknown[]]
        return void Promise.resolve().then(() => callback(...rest))
      }
      // Ignore calls made entirely within Node, such as the cleanup of an unrelated earlier request.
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
  // Skip the error message, this function's stack frame and the wrapper's stack frame.
  return stack
    .split('\n')
    .slice(3)
    .map((line) => line.trim())
}
