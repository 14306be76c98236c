/** A CQL query and its bound parameters. */
export interface Statement {
  readonly query: string
  readonly params: unknown[]
}
