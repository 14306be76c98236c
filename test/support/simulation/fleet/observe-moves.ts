import type { AcceptSocket } from '#src/platform/http/sockets.ts'
import { withMethods } from '../planted/planted-bug.ts'
import type { SimHttpServer, SimRequest } from '../world/sim-http.ts'

export interface ObservedMove {
  readonly matchId: string
  readonly move: unknown
  /** The headers of the request, or of the socket's handshake. */
  readonly headers: SimRequest['headers']
  readonly hasSenderLeft: () => boolean
}

/** A move that was not applied has the fields of its problem document. */
export interface MoveResponse {
  readonly status: number
  readonly code?: string
  readonly detail?: string
}

type OnResponse = (response: MoveResponse) => void
type OnMove = (move: ObservedMove) => OnResponse

/** Reports each move when the server reads it from a request or a socket, and again when the server responds. */
export function observeMoves(http: SimHttpServer, onMove: OnMove): SimHttpServer {
  return {
    async handle(request) {
      const { target, headers, body } = request
      const [, matchId] = /^\/game\/matches\/(.+)\/moves$/.exec(target) ?? []
      let hasLeft = false
      const onResponse =
        matchId &&
        onMove({ matchId, move: JSON.parse(String(body)).move, headers, hasSenderLeft: () => hasLeft })

      const onDisconnect = (disconnect: () => void) =>
        request.onDisconnect?.(() => {
          hasLeft = true
          disconnect()
        })
      const response = await http.handle({ ...request, onDisconnect })
      const { status, accept } = response
      if (onResponse) onResponse(status < 400 ? { status } : summarize(JSON.parse(response.body)))
      return accept ? { ...response, accept: observeSocket(accept, headers, onMove) } : response
    },
  }
}

function summarize({ status, code, detail }: Required<MoveResponse>): MoveResponse {
  return { status, code, detail }
}

function observeSocket(accept: AcceptSocket, headers: ObservedMove['headers'], onMove: OnMove): AcceptSocket {
  /** Keyed by update ID. A move that is sent twice gets two responses. */
  const pending = new Map<string, OnResponse[]>()
  let isClosed = false
  const hasSenderLeft = () => isClosed

  return (socket) => {
    const send = (text: string) => {
      if (text.includes('"update_id"')) {
        const { update_id: updateId, problem } = JSON.parse(text)
        pending.get(updateId)?.shift()?.(problem ? summarize(problem) : { status: 200 })
      }
      socket.send(text)
    }
    const listener = accept(withMethods(socket, { send }))

    return withMethods(listener, {
      message(text) {
        const { type, match_id: matchId, update_id: updateId, move } = JSON.parse(text)
        if (type === 'move')
          pending.set(updateId, [
            ...(pending.get(updateId) ?? []),
            onMove({ matchId, move, headers, hasSenderLeft }),
          ])
        return listener.message(text)
      },
      closed() {
        isClosed = true
        listener.closed()
      },
    })
  }
}
