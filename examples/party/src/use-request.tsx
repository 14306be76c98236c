import { useState } from 'react'

/** Tracks a request that the player has made. The client retries it through an outage, so an error here is final. */
export function useRequest() {
  const [isPending, setIsPending] = useState(false)
  const [message, setMessage] = useState<string>()

  function send(request: Promise<unknown>) {
    setIsPending(true)
    setMessage(undefined)
    request.catch((error: Error) => setMessage(error.message)).finally(() => setIsPending(false))
  }

  return { send, isPending, alert: message && <p role="alert">{message}</p> }
}
