import { useLog, useMatch } from '@gamemesh/client/react'
import { useState } from 'react'
import { MAX_MESSAGE_LENGTH } from '../limits.ts'
import type { Room } from './types.ts'
import { useRequest } from './use-request.tsx'

export function Messages({ room }: { room: Room }) {
  const { entries } = useLog(room)

  return (
    <div role="log" aria-label="Chat" tabIndex={0}>
      <div>
        {entries.map(({ data: { name, text, isWhisper } }, index) => (
          <p key={index} data-whisper={isWhisper}>
            <b>{isWhisper ? `${name} whispers:` : `${name}:`}</b> {text}
          </p>
        ))}
      </div>
    </div>
  )
}

export function Chat({ room, canWhisper }: { room: Room; canWhisper: boolean }) {
  const { isLogTruncated } = useMatch(room)
  const [text, setText] = useState('')
  const { send, isPending, alert } = useRequest()
  const post = (type: 'say' | 'whisper') =>
    send(room.move({ type, text }).then(() => setText((draft) => (draft === text ? '' : draft))))
  const isDisabled = isPending || isLogTruncated || !text.trim()

  // Whisper comes first, because Enter presses the first button, and must not give a mole away.
  return (
    <>
      <Messages room={room} />
      {alert}
      <form className="chat">
        <input
          aria-label="Message"
          placeholder={isLogTruncated ? 'The chat is full' : 'Message'}
          maxLength={MAX_MESSAGE_LENGTH}
          value={text}
          onChange={(event) => setText(event.target.value)}
        />
        {canWhisper && (
          <button disabled={isDisabled} formAction={() => post('whisper')}>
            Whisper
          </button>
        )}
        <button disabled={isDisabled} formAction={() => post('say')}>
          Say
        </button>
      </form>
    </>
  )
}
