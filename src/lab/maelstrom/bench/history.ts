export interface Invocation {
  readonly f: string
  readonly value: unknown
  /** Of an assignment of logs: starts at offset 0 instead of the committed one. */
  readonly fromStart?: boolean
}

/** `ok`: it happened. `fail`: it did not and never will. `info`: it may have happened, or still may. */
export type Outcome = 'ok' | 'fail' | 'info'

export interface Completion {
  readonly outcome: Outcome
  readonly result?: unknown
  readonly error?: string
  /** The value of the operation, where only the client knows it. */
  readonly value?: unknown
}

/** An invocation and its completion. The orders are positions in the sequence of all events, which is unambiguous. */
export interface Operation<F extends string = string, Value = unknown, Result = unknown> {
  readonly f: F
  readonly process: number
  readonly node: string
  readonly value: Value
  readonly invokedMs: number
  readonly invokedOrder: number
  readonly outcome: Outcome
  /** Infinity if it never completed. */
  readonly completedMs: number
  readonly completedOrder: number
  /** Of ok operations only. */
  readonly result: Result | undefined
  readonly error: string | undefined
  /** Part of the final phase, after the network has healed. */
  readonly final: boolean
}

/** Operations in the order of their invocation. */
export type History<Op extends Operation = Operation> = readonly Op[]

export class Recorder {
  readonly #nowMs: () => number
  readonly #operations: Operation[] = []
  #order = 0

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  get history(): History {
    return this.#operations
  }

  nextOrder(): number {
    return this.#order++
  }

  /** Returns a function that records the completion. Until then the operation counts as `info`. */
  invoke(
    { f, value }: Invocation,
    client: Pick<Operation, 'process' | 'node' | 'final'>,
  ): (completion: Completion) => void {
    const invoked: Operation = {
      f,
      process: client.process,
      node: client.node,
      value,
      final: client.final,
      invokedMs: this.#nowMs(),
      invokedOrder: this.nextOrder(),
      outcome: 'info',
      completedMs: Infinity,
      completedOrder: Infinity,
      result: undefined,
      error: undefined,
    }
    const index = this.#operations.push(invoked) - 1
    return (completion) => {
      const { outcome, result, error } = completion
      this.#operations[index] = {
        ...invoked,
        value: completion.value ?? value,
        outcome,
        result: outcome === 'ok' ? result : undefined,
        error,
        completedMs: this.#nowMs(),
        completedOrder: this.nextOrder(),
      }
    }
  }
}
