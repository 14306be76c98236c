import type { EngineEffect, EngineInput, MeshEngine } from '#src/mesh/engine/port.ts'
import type { HostTimers } from '#src/mesh/transport/host.ts'

export interface EchoCommand {
  readonly kind: 'echo'
  readonly text: string
}

type Effect = EngineEffect<string>

/** An engine whose behavior is scripted by the test. */
export class FakeEngine implements MeshEngine<EchoCommand, string> {
  readonly inputs: Array<EngineInput<EchoCommand>> = []
  readonly times: number[] = []
  wakeAtMs = Infinity
  respond: (input: EngineInput<EchoCommand>) => Effect[] = () => []

  step(nowMs: number, input: EngineInput<EchoCommand>): Effect[] {
    this.times.push(nowMs)
    this.inputs.push(input)
    return this.respond(input)
  }

  nextWakeMs(): number {
    return this.wakeAtMs
  }

  get kinds(): string[] {
    return this.inputs.map((input) => input.kind)
  }
}

/** Timers that advance only when the test moves the clock. */
export class FakeTimers implements HostTimers {
  nowMs = 0
  armed: Array<{ readonly atMs: number; readonly fire: () => void }> = []

  monotonicNowMs(): number {
    return this.nowMs
  }

  readonly arm = (ms: number, fire: () => void) => {
    const entry = { atMs: this.nowMs + ms, fire }
    this.armed.push(entry)
    return () => {
      this.armed = this.armed.filter((other) => other !== entry)
    }
  }

  advance(ms: number): void {
    this.nowMs += ms
    const due = this.armed.filter(({ atMs }) => atMs <= this.nowMs)
    this.armed = this.armed.filter(({ atMs }) => atMs > this.nowMs)
    for (const { fire } of due) fire()
  }
}
