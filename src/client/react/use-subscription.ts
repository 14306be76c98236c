import { type DependencyList, useCallback, useEffect, useMemo, useState } from 'react'

type Subscribe<Value> = (update: (change: Partial<Value>) => void, signal: AbortSignal) => Promise<void>

/**
 * Runs `subscribe` until the component unmounts, `inputs` change or `restart` is called, and returns the fields that it
 * has reported. If it rejects, they include the `error`.
 *
 * React runs effects after the render.
 * When Ann logs out and Bob logs in, a plain effect would therefore show Ann's match to Bob for one render.
 * To prevent that, each value records the run that reported it, and only that run returns it.
 */
export function useSubscription<Value extends { error: Error | undefined }>(
  subscribe: Subscribe<Value>,
  inputs: DependencyList,
): [value: Partial<Value>, restart: () => void] {
  const [restarts, setRestarts] = useState(0)
  const restart = useCallback(() => setRestarts((count) => count + 1), [])
  const run = useMemo(() => ({}), [...inputs, restarts])
  const [latest, setLatest] = useState<{ run: object; fields: Partial<Value> }>()

  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    let fields: Partial<Value> = {}

    function update(change: Partial<Value>) {
      fields = { ...fields, ...change }
      if (!signal.aborted) setLatest({ run, fields })
    }

    subscribe(update, signal).catch((error) => update({ ...fields, error: fields.error ?? error }))
    return () => {
      controller.abort()
      setLatest(undefined)
    }
  }, [run])

  return [latest?.run === run ? latest.fields : {}, restart]
}
