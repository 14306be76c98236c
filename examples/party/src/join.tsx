import { useState } from 'react'
import { MAX_NAME_LENGTH } from '../limits.ts'
import type { Session } from './types.ts'
import { useRequest } from './use-request.tsx'

/** The TV's QR code opens /room/K7Q2-9XMA. */
export const linkedCode = () => /^\/room\/([\w-]+)/.exec(location.pathname)?.[1].toUpperCase()

export function Join({ session, notice }: { session: Session; notice?: string }) {
  const [code, setCode] = useState(linkedCode() ?? '')
  const [name, setName] = useState('')
  const { send, isPending, alert } = useRequest()

  async function join() {
    // A player can be in only one room, and may not have left the previous one.
    await session.match?.leave()
    // Clear the link's code first. Otherwise, `Phone` would keep showing this form after a join with a different code.
    history.replaceState(null, '', `/${location.search}`)
    const room = await session.joinLobby(code, { profile: { name } })
    history.replaceState(null, '', `/room/${room.code}${location.search}`)
  }

  return (
    <main className="menu">
      <h1>Moles</h1>
      <p>{notice ?? 'Enter the code that is on the TV.'}</p>
      <form action={() => send(join())}>
        <label>
          Room code
          <input
            required
            autoCapitalize="characters"
            autoComplete="off"
            spellCheck={false}
            value={code}
            onChange={(event) => setCode(event.target.value)}
          />
        </label>
        <label>
          Nickname
          <input
            required
            maxLength={MAX_NAME_LENGTH}
            value={name}
            onChange={(event) => setName(event.target.value)}
          />
        </label>
        <button disabled={isPending}>Join</button>
      </form>
      {alert}
      {session.match ? (
        <a href={`/${location.search}`}>Stay in room {session.match.code}</a>
      ) : (
        <a href="/tv">Use this screen as the TV</a>
      )}
    </main>
  )
}
