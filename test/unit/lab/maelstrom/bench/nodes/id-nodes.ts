import { smallNode } from './small-node.ts'

export const uniqueIds = smallNode((self) => {
  let last = 0
  return { generate: () => ({ type: 'generate_ok', id: `${self.id}-${++last}` }) }
})

/** Each node has a separate counter, and IDs do not include the node name. */
export const repeatedIds = smallNode(() => {
  let last = 0
  return { generate: () => ({ type: 'generate_ok', id: ++last }) }
})

export const echo = smallNode(() => ({ echo: (body) => ({ type: 'echo_ok', echo: body['echo'] }) }))

export const shouting = smallNode(() => ({
  echo: (body) => ({ type: 'echo_ok', echo: String(body['echo']).toUpperCase() }),
}))

export const silent = smallNode(() => ({}))

export const crashing = smallNode((self) => ({
  echo: () => {
    self.host.log('about to fall over')
    throw new Error('the echo is gone')
  },
}))
