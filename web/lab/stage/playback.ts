import { Epidemic } from '../../../src/lab/simulator/epidemic/epidemic.ts'
import {
  DEFAULT_OPTIONS,
  type EpidemicOptions,
  TICKS_PER_MS,
} from '../../../src/lab/simulator/epidemic/options.ts'
import type { EpidemicReport } from '../../../src/lab/simulator/epidemic/report.ts'
import { type NodeCounts, RunHistory } from './run-history.ts'
import { MAX_DRAWN_NODES } from './layout.ts'
import { collectLinks, type Link, linkKey } from './links.ts'

/** A change that the user makes to the network. */
export type Action =
  | { readonly kind: 'kill' | 'revive'; readonly nodes: readonly number[] }
  | { readonly kind: 'cut' | 'heal'; readonly links: readonly Link[] }

interface TimedAction {
  readonly atMs: number
  readonly action: Action
}

/**
 * A run that can be looked at from any moment. Time is shown up to where the epidemic has been advanced, its front. A deed
 * happens at the moment that is shown; if that is not the front, what came later is undone: the run begins anew, with the
 * deeds before that moment, and gets there by the same way, since the same seed and deeds give the same course.
 */
export class Playback {
  readonly options: EpidemicOptions
  readonly nodes: number
  /** A round of this run, for steps. */
  readonly roundMs: number
  /** When theory expects it to converge; null where theory has nothing to say. */
  readonly predictedMs: number | null
  /** undefined: too many to be shown or cut by hand. */
  readonly links: readonly Link[] | undefined
  readonly states: Uint8Array
  shownMs = 0
  #epidemic: Epidemic
  #runHistory: RunHistory
  #actions: readonly TimedAction[]

  constructor(options: EpidemicOptions, initialActions: readonly Action[] = []) {
    this.options = options
    this.#actions = initialActions.map((action) => ({ atMs: 0, action }))
    const { epidemic, runHistory } = this.#replay()
    this.#epidemic = epidemic
    this.#runHistory = runHistory
    this.nodes = epidemic.settings.nodes
    this.roundMs = epidemic.roundTicks / TICKS_PER_MS
    const { predicted } = epidemic.report()
    this.predictedMs = predicted && predicted.rounds * this.roundMs
    this.states = new Uint8Array(this.nodes)
    this.links = collectLinks(this.nodes, (node, limit) => epidemic.getNeighbors(node, limit))
  }

  get runHistory(): RunHistory {
    return this.#runHistory
  }

  /** The latest moment that is known. */
  get frontMs(): number {
    return this.#epidemic.nowMs
  }

  /** Nothing more will happen. */
  get isOver(): boolean {
    return this.#epidemic.isOver
  }

  get isAtEnd(): boolean {
    return this.isOver && this.shownMs >= this.frontMs
  }

  /** What was done before anything happened. */
  get initialActions(): readonly Action[] {
    return this.#actions.filter(({ atMs }) => atMs === 0).map(({ action }) => action)
  }

  report(): EpidemicReport {
    return this.#epidemic.report()
  }

  /** Shows this moment, and lets the run come so far if it has not. */
  show(atMs: number): void {
    if (atMs > this.frontMs && !this.isOver) this.#epidemic.advance(atMs)
    this.shownMs = Math.max(0, this.isOver ? Math.min(atMs, this.frontMs) : atMs)
  }

  /** The states of all nodes at the shown moment. */
  updateStates(): NodeCounts {
    return this.#runHistory.statesAt(this.shownMs, this.states)
  }

  act(action: Action): void {
    const atMs = this.shownMs
    const isNow = atMs > 0 && atMs >= this.frontMs
    this.#actions = [...this.#actions.filter((done) => done.atMs <= atMs), { atMs, action }]
    if (isNow) return perform(this.#epidemic, action)
    const { epidemic, runHistory } = this.#replay()
    this.#epidemic = epidemic
    this.#runHistory = runHistory
    this.show(atMs)
  }

  /** The links that are cut at the shown moment, by `linkKey`. */
  cutLinks(): ReadonlyMap<number, Link> {
    const cut = new Map<number, Link>()
    for (const { atMs, action } of this.#actions) {
      if (atMs > this.shownMs) break
      if (action.kind === 'cut') for (const link of action.links) cut.set(linkKey(link, this.nodes), link)
      if (action.kind === 'heal') for (const link of action.links) cut.delete(linkKey(link, this.nodes))
    }
    return cut
  }

  isCut(link: Link): boolean {
    return this.cutLinks().has(linkKey(link, this.nodes))
  }

  getLinks(node: number): Link[] {
    return this.#epidemic.getNeighbors(node).map((other): Link => [node, other])
  }

  /** Deeds at the beginning come before the first message. */
  #replay(): { readonly epidemic: Epidemic; readonly runHistory: RunHistory } {
    const { nodes = DEFAULT_OPTIONS.nodes } = this.options
    const runHistory = new RunHistory(nodes, nodes <= MAX_DRAWN_NODES)
    const epidemic = new Epidemic(this.options, runHistory)
    for (const { atMs, action } of this.#actions) {
      if (atMs > 0) epidemic.advance(atMs)
      perform(epidemic, action)
    }
    epidemic.advance(epidemic.nowMs)
    return { epidemic, runHistory }
  }
}

function perform(epidemic: Epidemic, action: Action): void {
  switch (action.kind) {
    case 'kill':
      for (const node of action.nodes) if (epidemic.isUp(node)) epidemic.kill(node)
      break
    case 'revive':
      for (const node of action.nodes) if (!epidemic.isUp(node)) epidemic.revive(node)
      break
    case 'cut':
      for (const [a, b] of action.links) epidemic.cutLink(a, b)
      break
    case 'heal':
      for (const [a, b] of action.links) epidemic.healLink(a, b)
  }
}
