import { afterEach } from '@jest/globals'
import { Engine } from '#src/mesh/engine/engine.ts'
import type { Input } from '#src/mesh/engine/port.ts'

type ShouldThrow = (node: string, input: Input) => boolean

/** Returns a function that plants a bug in all engines until the test ends: a step changes the state, then throws. */
export function failingEngines(): (shouldThrow: ShouldThrow) => void {
  const original = Object.getOwnPropertyDescriptors(Engine.prototype).step
  afterEach(() => void Object.defineProperty(Engine.prototype, 'step', original))
  return (shouldThrow) => {
    Engine.prototype.step = function (this: Engine, nowMs, input) {
      const effects = original.value?.call(this, nowMs, input) ?? []
      if (shouldThrow(this.self.name, input)) throw new TypeError('planted bug')
      return effects
    }
  }
}

export function isFrameWith(text: string, input: Input): boolean {
  return input.kind === 'frame' && Buffer.from(input.bytes).includes(text)
}
