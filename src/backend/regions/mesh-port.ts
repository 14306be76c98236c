import type { ServerFacts } from './server-registry.ts'

/** A server in the mesh, as this server sees it. */
export interface MeshMember {
  readonly name: string
  /** Where its node listens. */
  readonly address: string
  /** A suspect does not answer at the moment. */
  readonly status: 'alive' | 'suspect' | 'dead' | 'left'
  readonly isSelf: boolean
  /** Absent until they have arrived. */
  readonly facts?: ServerFacts
}

/** The members as one of them sees them. */
export interface MeshView {
  readonly name: string
  /** How long its answer took. Absent: it has not answered. */
  readonly answeredMs?: number
  readonly members: Readonly<Record<string, MeshMember['status']>>
}

/** The node of this server in the mesh of all servers of its store. Everything in the mesh may be late or lost. */
export interface Mesh {
  readonly name: string
  readonly address: string
  /** Where other machines reach the HTTP server of this process, unless another address is configured. */
  readonly origin: string
  members(): readonly MeshMember[]
  /** Tells all members what this server says about itself. */
  describe(facts: ServerFacts): void
  /** Asks all members, this one included, which members they see. */
  askViews(): Promise<readonly MeshView[]>
  /** Sends a text to all members. */
  broadcast(text: string): void
  /** Resolves when one of these nodes has accepted this one. Rejects with the reasons if none has. */
  join(addresses: readonly string[]): Promise<void>
  /** Tells the others first that this server leaves. */
  close(): Promise<void>
}

export interface MeshEvents {
  /** A member has come, gone or changed. */
  changed(member: MeshMember): void
  /** Some member has answered a ping. In a mesh with others that happens about once a second. */
  answered(): void
  /** A member has sent this text to all. */
  told(text: string): void
  /** The node had to stop. What it has said before is no longer true. */
  ended(reason: string): void
}

export type OpenMesh = (events: MeshEvents) => Promise<Mesh>
