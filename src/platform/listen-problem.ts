import { formatAddress } from '../mesh/transport/addresses.ts'

interface Address {
  readonly host: string
  readonly port: number
}

/** The flags that change the address. */
interface AddressFlags {
  readonly host: string
  readonly port: string
}

/** Says in one line why a server cannot listen at an address and what helps; undefined for other errors. */
export function listenProblem(error: unknown, address: Address, flags: AddressFlags): string | undefined {
  const { code, syscall = '' } = error instanceof Error ? (error as NodeJS.ErrnoException) : {}
  if (!/^(listen|getaddrinfo)/.test(syscall)) return undefined
  const problems: Readonly<Record<string, string>> = {
    EADDRINUSE: `is in use by another program: stop it, or choose another ${flags.port}`,
    EADDRNOTAVAIL: `is no address of this machine: choose another ${flags.host}`,
    EACCES: `must not be used by this user: choose another ${flags.port}`,
    ENOTFOUND: `has a host that is not known: choose another ${flags.host}`,
    EAI_AGAIN: 'has a host that cannot be looked up now',
  }
  const problem = code === undefined ? undefined : problems[code]
  return problem === undefined ? undefined : `${formatAddress(address)} ${problem}`
}
