const STOP_SIGNALS = ['SIGTERM', 'SIGINT'] as const

export interface StopRequest {
  readonly requested: boolean
  /** Resolves with the name of the signal. */
  readonly signal: Promise<string>
  /** Restores the default handling of the signals. */
  release(): void
}

/** Listens for SIGTERM and SIGINT. Repeated signals are ignored, because shutdown has its own timeout. */
export function listenForStopSignal(): StopRequest {
  let requested = false
  const { promise: signal, resolve } = Promise.withResolvers<string>()
  const onSignal = (name: string) => {
    requested = true
    resolve(name)
  }
  for (const name of STOP_SIGNALS) process.on(name, onSignal)
  return {
    get requested() {
      return requested
    },
    signal,
    release() {
      for (const name of STOP_SIGNALS) process.off(name, onSignal)
    },
  }
}
