import { signal } from '@preact/signals'
import type { EpidemicOptions } from '../../src/lab/simulator/epidemic/options.ts'
import type { EpidemicReport } from '../../src/lab/simulator/epidemic/report.ts'
import { type NodeCounts, DOWN } from './stage/run-history.ts'
import { MAX_DRAWN_NODES } from './stage/layout.ts'
import type { Link } from './stage/links.ts'
import { type Action, Playback } from './stage/playback.ts'
import { Player } from './stage/player.ts'
import type { Tool } from './stage/pointer.ts'
import { START_SPEED } from './stage/speeds.ts'
import { short } from '../../src/lab/simulator/report/format.ts'
import { strings } from './strings.ts'

/** Of large networks the report, which counts all nodes, is made anew only so often while it plays. */
const FRAMES_PER_REPORT = 15

/** The run that is shown, and what can be done to it. */
export class MessageRun {
  /** Changes whenever there is something new to show. */
  readonly frame = signal(0)
  readonly status = signal('')
  readonly isPlaying = signal(false)
  readonly tool = signal<Tool>('cut')
  /** As typed: it may name no node. */
  readonly node = signal(0)
  /** It stands out on the stage. */
  readonly isChosen = signal(false)
  playback: Playback
  counts: NodeCounts
  report: EpidemicReport
  readonly #player: Player

  constructor(options: EpidemicOptions) {
    this.playback = new Playback(options)
    this.counts = this.playback.updateStates()
    this.report = this.playback.report()
    this.#player = new Player(this.playback, START_SPEED, () => this.#onFrame())
    this.#start()
  }

  /** Deeds on a network with other nodes or links would mean something else, so only a run of the same ones keeps them. */
  begin(options: EpidemicOptions, actions: readonly Action[] = []): void {
    this.playback = new Playback(options, actions)
    this.#start()
  }

  get isLarge(): boolean {
    return this.playback.nodes > MAX_DRAWN_NODES
  }

  set speed(msPerSecond: number) {
    this.#player.speed = msPerSecond
  }

  play(): void {
    this.#player.play()
    this.isPlaying.value = true
  }

  pause(): void {
    this.#player.pause()
    this.isPlaying.value = false
    this.redraw()
  }

  show(atMs: number): void {
    this.pause()
    this.playback.show(atMs)
    this.redraw()
    this.#announceEnd()
  }

  redraw(): void {
    this.counts = this.playback.updateStates()
    const frame = this.frame.peek() + 1
    if (!this.#player.isPlaying || !this.isLarge || frame % FRAMES_PER_REPORT === 0)
      this.report = this.playback.report()
    this.frame.value = frame
  }

  hasNode(node: number): boolean {
    return Number.isInteger(node) && node >= 0 && node < this.playback.nodes
  }

  isDown(node: number): boolean {
    const { runHistory, shownMs } = this.playback
    return this.hasNode(node) && runHistory.stateAt(shownMs, node) === DOWN
  }

  choose(node: number): void {
    this.node.value = node
    this.isChosen.value = true
    this.redraw()
  }

  killOrRevive(node: number): void {
    if (!this.hasNode(node)) return
    const isDown = this.isDown(node)
    this.#act(
      { kind: isDown ? 'revive' : 'kill', nodes: [node] },
      (isDown ? strings.revived : strings.died)(node),
    )
  }

  cutOrHeal(kind: 'cut' | 'heal', links: readonly Link[]): void {
    if (links.length > 0)
      this.#act({ kind, links }, (kind === 'cut' ? strings.cut : strings.healed)(links.length))
  }

  #start(): void {
    this.#player.use(this.playback)
    this.status.value = this.isLarge ? strings.manyNodes : ''
    this.redraw()
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) this.pause()
    else this.play()
  }

  #act(action: Action, status: string): void {
    if (this.playback.isAtEnd) this.status.value = strings.over
    else {
      this.playback.act(action)
      this.status.value = status
      this.redraw()
    }
  }

  #onFrame(): void {
    this.isPlaying.value = this.#player.isPlaying
    this.redraw()
    if (!this.#player.isPlaying) this.#announceEnd()
  }

  #announceEnd(): void {
    if (!this.playback.isAtEnd) return
    const { converged, convergenceMs, rounds, live, reached } = this.report
    this.status.value =
      converged && convergenceMs !== null && rounds !== null
        ? strings.converged(short(convergenceMs, 1), short(rounds, 1))
        : strings.notConverged(reached, live)
  }
}
