const TIMEOUT_MS = 60_000

export interface ApiResponse {
  readonly ok: boolean
  readonly status: number
  readonly body: {
    readonly session_id?: string
    readonly status?: string | number
    readonly code?: string
    readonly match?: { readonly match_id: string }
  }
}

/** The HTTP API of one server, for a client at the same site. */
export function createApi(url: string) {
  async function send(method: string, path: string, body?: object): Promise<ApiResponse> {
    const response = await fetch(`${url}/game${path}`, {
      method,
      signal: AbortSignal.timeout(TIMEOUT_MS),
      ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
    })
    return { ok: response.ok, status: response.status, body: (await response.json()) as ApiResponse['body'] }
  }
  return {
    start: (userId: string) => send('POST', '/start', { user_id: userId }),
    exit: (sessionId: string) => send('POST', '/exit', { session_id: sessionId }),
    lookup: (sessionId: string) => send('GET', `/sessions/${sessionId}`),
    heartbeat: (sessionId: string) => send('POST', `/sessions/${sessionId}/heartbeat`),
    score: (userId: string, score: number) => send('PUT', `/players/${userId}`, { score }),
    createLobby: (userId: string, queue: string) =>
      send('PUT', `/players/${userId}/ticket`, { queue, lobby: 'new' }),
    postToMatch: (matchId: string, action: string, body: object) =>
      send('POST', `/matches/${matchId}/${action}`, body),
  }
}

export type Api = ReturnType<typeof createApi>
