import { formatAddress, type HostPort } from '../mesh/transport/addresses.ts'

/** The names of the flags or variables that set the host and port. */
interface AddressFlags {
  readonly host: string
  readonly port: string
}

/** Explains in one line why the server cannot listen and how to fix it. Returns undefined for unrelated errors. */
export function describeListenError(
  error: unknown,
  address: HostPort,
  flags: AddressFlags,
): string | undefined {
  const { code, syscall = '' } = error instanceof Error ? (error as NodeJS.ErrnoException) : {}
  if (!/^(listen|getaddrinfo)/.test(syscall)) return undefined
  const problems: Readonly<Record<string, string>> = {
    EADDRINUSE: `is in use by another program: stop it, or choose another ${flags.port}`,
    EADDRNOTAVAIL: `is not an address of this machine: choose another ${flags.host}`,
    EACCES: `requires elevated privileges: choose another ${flags.port}`,
    ENOTFOUND: `has an unknown hostname: choose another ${flags.host}`,
    EAI_AGAIN: 'could not be resolved because of a temporary DNS failure: try again',
  }
  const problem = code === undefined ? undefined : problems[code]
  return problem === undefined ? undefined : `${formatAddress(address)} ${problem}`
}
