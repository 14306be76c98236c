import { describe, expect, it } from '@jest/globals'
import type { KeyChange } from '#src/mesh/sdk/node-event.ts'
import { Listeners, MAX_LISTENERS, PrefixListeners } from '#src/mesh/sdk/listeners.ts'

describe('a listener list', () => {
  it('[BUG-11] calls listeners in order, once per registration, until they are removed', () => {
    const received: string[] = []
    const listeners = new Listeners<string>(() => {})
    const listen = (item: string) => received.push(item)
    const off = listeners.add(listen)
    listeners.add(listen)
    listeners.emit('one')
    off()
    off()
    listeners.emit('two')
    expect(received).toEqual(['one', 'one', 'two'])
  })

  it('[BUG-11] reports a listener that throws or rejects, and still calls the others', async () => {
    const errors: unknown[] = []
    const received: number[] = []
    const listeners = new Listeners<number>((error) => errors.push(error))
    listeners.add(() => {
      throw new Error('thrown')
    })
    listeners.add(async () => {
      throw new Error('rejected')
    })
    listeners.add((item) => received.push(item))
    listeners.emit(1)
    await Promise.resolve()
    expect(errors.map(String)).toEqual(['Error: thrown', 'Error: rejected'])
    expect(received).toEqual([1])
  })

  it('[BUG-11] limits the number of listeners', () => {
    const listeners = new Listeners<number>(() => {})
    for (let count = 0; count < MAX_LISTENERS; count++) listeners.add(() => {})
    expect(() => listeners.add(() => {})).toThrow(/no longer needed/)
  })
})

describe('key listeners', () => {
  it('[MESH-23] receive changes to keys that match their prefix', () => {
    const watches = new PrefixListeners<KeyChange>(() => {})
    const seen: string[] = []
    const off = watches.add('a/', ({ key }) => seen.push(`a: ${key}`))
    watches.add('', ({ key }) => seen.push(`all: ${key}`))
    const change = { value: 1, before: undefined, type: 'lww-json' }
    watches.emit({ key: 'a/1', ...change })
    watches.emit({ key: 'b', ...change })
    off()
    watches.emit({ key: 'a/2', ...change })
    expect(seen).toEqual(['a: a/1', 'all: a/1', 'all: b', 'all: a/2'])
  })
})
