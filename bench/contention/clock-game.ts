import { connect, type Match } from '../../src/client/index.ts'
import type { Game } from './clock-rules.ts'

export const LONG_CLOCK_MS = 600_000

export interface Account {
  readonly userId: string
  readonly token: string
}

export interface ClockPlayer extends Account {
  readonly sessionId: string
  readonly match: Match<{ state: Game }>
}

/** Starts a private game with two real clients. The host moves first. */
export async function startClockGame(
  url: string,
  createAccount: () => Account | Promise<Account>,
  clockMs: number,
) {
  using stack = new DisposableStack()

  async function join(code?: string): Promise<ClockPlayer> {
    const { userId, token } = await createAccount()
    const client = await connect(url, { token })
    const session = stack.adopt(await client.start(userId), (started) => started.disconnect())
    const match = await (code
      ? session.joinLobby<{ state: Game }>(code)
      : session.createLobby<{ state: Game }>('clock'))
    return { userId, token, sessionId: session.id, match }
  }

  const host = await join()
  const guest = await join(host.match.code)
  await host.match.updateLobby({ settings: clockMs })
  await host.match.start()
  return Object.assign(stack.move(), { host, guest })
}
