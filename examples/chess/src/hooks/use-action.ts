import { useState } from 'react'
import { describeError, type Messages } from '../errors.ts'

/** Tracks a request that the player has made. The client retries it, so an error here is final. */
export function useAction(messages?: Messages) {
  const [isPending, setIsPending] = useState(false)
  const [error, setError] = useState<string>()

  function run(request: Promise<unknown>) {
    setIsPending(true)
    setError(undefined)

    request
      .catch((thrown) => {
        if (thrown.name !== 'AbortError') setError(describeError(thrown, messages))
      })
      .finally(() => setIsPending(false))
  }

  return { run, isPending, error }
}
