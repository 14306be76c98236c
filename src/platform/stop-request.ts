const STOP_SIGNALS = ['SIGTERM', 'SIGINT'] as const

/** Listens for SIGTERM and SIGINT. Repeated signals are ignored, because shutdown has its own timeout. */
export function listenForStopSignal() {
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
    /** Resolves with the name of the signal. */
    signal,
    /** Restores the default handling of the signals. */
    release() {
      for (const name of STOP_SIGNALS) process.off(name, onSignal)
    },
  }
}
