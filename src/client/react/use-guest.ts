import { type Guest, type GuestOptions, loginAsGuest } from '../index.ts'
import { useSubscription } from './use-subscription.ts'

/** What `useGuest()` returns. */
export interface GuestResult {
  /** Undefined until the login has succeeded. Pass it to `useSession()` either way. */
  readonly guest: Guest | undefined
  /** Why the login failed. */
  readonly error: Error | undefined
  /** Logs in again. After `guest.forget()`, that creates a new guest. */
  readonly retry: () => void
}

/**
 * Logs in as the guest of the previous visit, or creates a guest. The arguments can be new objects on every render.
 * The hook logs in again only when a URL or the `key` changes.
 *
 * @example
 * ```ts
 * const { guest } = useGuest(location.origin)
 * const { session, match } = useSession<typeof rules>(location.origin, guest)
 * ```
 */
export function useGuest(
  urls: string | readonly string[],
  options: Omit<GuestOptions, 'signal'> = {},
): GuestResult {
  const [{ guest, error }, retry] = useSubscription<GuestResult>(
    async (update, signal) => update({ guest: await loginAsGuest(urls, { ...options, signal }) }),
    [String(urls), options.key],
  )

  return { guest, error, retry }
}
