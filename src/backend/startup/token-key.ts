import { assert } from '../../base/errors.ts'
import { every, type Runtime } from '../../base/runtime-port.ts'
import type { ClusterValues } from '../regions/cluster-secret.ts'

/** Unlike the cluster secret, this key is never renewed, because running matches depend on it. */
export const TOKEN_KEY_NAME = 'server_token_key'
const POLL_INTERVAL_MS = 2_000

/** Stops the process if the store loses `key`, because everything else in memory is then stale too. */
export function watchTokenKey(values: ClusterValues, key: string, runtime: Runtime): () => void {
  // A read can miss a key that another site has committed only locally, but a compare-and-set cannot.
  const isStored = async () =>
    (await values.read(TOKEN_KEY_NAME)) === key || (await values.replace(TOKEN_KEY_NAME, key, key)) === key
  const check = async () =>
    assert(await isStored().catch(() => true), 'the store was erased or replaced; restart this server')

  const stop = new AbortController()
  void every(runtime, stop.signal, check, POLL_INTERVAL_MS)
  return () => stop.abort()
}
