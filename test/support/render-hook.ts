import { afterAll, beforeAll, expect } from '@jest/globals'
import { Window } from 'happy-dom'
import { createElement, StrictMode } from 'react'
import { flushSync } from 'react-dom'
import { type Container, createRoot } from 'react-dom/client'
import { setImmediate } from 'node:timers/promises'
import { eventually } from './eventually.ts'

/** Returns a function that renders a hook with React DOM in Strict Mode, which runs every render and effect twice. */
export function useReact() {
  const window = new Window()
  beforeAll(() => void Reflect.set(globalThis, 'window', window))
  afterAll(async () => {
    // React reads `window` in the work that it has scheduled.
    await setImmediate()
    await window.happyDOM.close()
    Reflect.deleteProperty(globalThis, 'window')
  })

  return function renderHook<Args extends unknown[], Result>(
    hook: (...args: Args) => Result,
    ...initialArgs: NoInfer<Args>
  ) {
    const root = createRoot(window.document.createElement('div') as unknown as Container)
    const results: Result[] = []
    function Component({ args }: { args: Args }) {
      results.push(hook(...args))
      return null
    }
    const rerender = (...args: Args) =>
      flushSync(() => root.render(createElement(StrictMode, null, createElement(Component, { args }))))
    rerender(...initialArgs)

    return {
      results,
      rerender,
      until: (expected: Record<string, unknown>) =>
        eventually(`the hook returns ${Object.keys(expected).join(', ')}`, () => {
          expect(Object(results.at(-1))).toMatchObject(expected)
          return results.at(-1) as { [Field in keyof Result]-?: NonNullable<Result[Field]> }
        }),
      [Symbol.dispose]: () => root.unmount(),
    }
  }
}
