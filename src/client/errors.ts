/** An argument is invalid, a server rejected the request, or no server responded in time. `code` is stable, so you can branch on it. */
export class GamemeshError extends Error {
  /** A code of the server, such as `active_session_exists`, or one of the client's own, which docs/client.md lists. */
  readonly code: string
  readonly status: number | undefined
  readonly requestId: string | undefined

  constructor(code: string, message: string, status?: number, requestId?: string) {
    super(message)
    this.name = 'GamemeshError'
    this.code = code
    this.status = status
    this.requestId = requestId
  }
}
