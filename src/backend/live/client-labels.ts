/** `custom` is for a studio's own client. */
const CLIENT_NAMES = ['javascript', 'csharp', 'godot', 'custom'] as const

const OTHER = 'other'
/** A server does not know how many minor versions an earlier major version had. */
const MINOR_VERSIONS_PER_MAJOR = 30

export interface ClientLabel {
  readonly client: string
  readonly version: string
}

const OTHER_CLIENT: ClientLabel = { client: OTHER, version: OTHER }

/**
 * The metric labels of the clients. Players choose what they report, so the set is fixed at startup: nobody can enlarge
 * it, or crowd a real version out of it.
 */
export class ClientLabels {
  readonly #byClient = new Map<string, ReadonlyMap<string, ClientLabel>>()

  constructor(serverVersion: string) {
    const versions = [...knownVersions(serverVersion), OTHER]
    for (const client of CLIENT_NAMES)
      this.#byClient.set(client, new Map(versions.map((version) => [version, { client, version }])))
  }

  /** Equal labels are the same object. */
  find(client = '', version = ''): ClientLabel {
    const labels = this.#byClient.get(client)
    return labels?.get(version.split('.', 2).join('.')) ?? labels?.get(OTHER) ?? OTHER_CLIENT
  }
}

/** Lists every `major.minor` up to the next release, whose clients still connect after a rollback. */
function* knownVersions(serverVersion: string): Generator<string> {
  const [ownMajor = 0, ownMinor = 0] = serverVersion.split('.', 2).map(Number)

  for (let major = 0; major <= ownMajor; major++) {
    const lastMinor = major === ownMajor ? ownMinor + 1 : MINOR_VERSIONS_PER_MAJOR - 1
    for (let minor = 0; minor <= lastMinor; minor++) yield `${major}.${minor}`
  }
  yield `${ownMajor + 1}.0`
}
