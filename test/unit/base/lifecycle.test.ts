import { describe, expect, it } from '@jest/globals'
import { Lifecycle } from '#src/base/lifecycle.ts'
import { silentLogger } from '#src/base/logger-port.ts'

describe('lifecycle', () => {
  it('closes resources in reverse order of opening', async () => {
    const closed: string[] = []
    const lifecycle = new Lifecycle(silentLogger)
    for (const name of ['store', 'network', 'server']) lifecycle.opened(name, () => void closed.push(name))
    await lifecycle.close()
    expect(closed).toEqual(['server', 'network', 'store'])
  })

  it('closes the remaining resources when one fails, and names the resource that failed', async () => {
    const closed: string[] = []
    const logged: unknown[] = []
    const log = { ...silentLogger, error: (_message: string, fields?: object) => void logged.push(fields) }
    const lifecycle = new Lifecycle(log)
    lifecycle.opened('store', () => void closed.push('store'))
    lifecycle.opened('server', () => {
      throw new Error('stuck')
    })
    await lifecycle.close()
    expect(closed).toEqual(['store'])
    expect(logged).toEqual([{ part: 'server', error: 'stuck' }])
  })

  it('immediately closes a resource that is added during shutdown', async () => {
    const closed: string[] = []
    const lifecycle = new Lifecycle(silentLogger)
    lifecycle.opened('store', () => void closed.push('store'))
    await lifecycle.close()
    lifecycle.opened('server', () => void closed.push('server'))
    expect(closed).toEqual(['store', 'server'])
  })

  it('closes each resource once, even if it is called repeatedly', async () => {
    let closed = 0
    const lifecycle = new Lifecycle(silentLogger)
    lifecycle.opened('store', () => void closed++)
    await Promise.all([lifecycle.close(), lifecycle.close()])
    expect(closed).toBe(1)
  })
})
