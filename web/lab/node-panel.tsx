import { useSignal } from '@preact/signals'
import { KNOWS } from './stage/chronicle.ts'
import type { Link } from './stage/links.ts'
import { grouped, short } from '../../src/lab/simulator/report/text.ts'
import type { MessageRun } from './message-run.ts'
import { words } from './words.ts'

const MAX_ROWS = 1_000

interface NodePanelProps {
  readonly run: MessageRun
  readonly startAt: (node: number) => void
}

/** Everything that the mouse does, by number: for the keyboard, and for networks too large to be pointed at. */
export function NodePanel({ run, startAt }: NodePanelProps) {
  const peer = useSignal(1)
  void run.frame.value
  const { playback } = run
  const node = run.node.value
  const isLink = run.hasNode(node) && run.hasNode(peer.value) && peer.value !== node
  const link: readonly Link[] = isLink ? [[node, peer.value]] : []
  const isCut = link.some((one) => playback.isCut(one))
  const linksOfNode = () => (run.hasNode(node) ? playback.linksOf(node) : [])
  const last = playback.nodes - 1
  return (
    <section class="panel">
      <h2>{words.byHand}</h2>
      <div class="fields">
        <NodeField name={words.node} last={last} value={node} onInput={(chosen) => run.choose(chosen)} />
        <button onClick={() => startAt(node)}>{words.startHere}</button>
        <button onClick={() => run.killOrRevive(node)}>
          {run.isDown(node) ? words.revive : words.killNode}
        </button>
        <button disabled={run.isLarge} onClick={() => run.cutOrMend('cut', linksOfNode())}>
          {words.cutAll}
        </button>
        <button disabled={run.isLarge} onClick={() => run.cutOrMend('mend', linksOfNode())}>
          {words.mendNode}
        </button>
        <NodeField
          name={words.peer}
          last={last}
          value={peer.value}
          onInput={(chosen) => (peer.value = chosen)}
        />
        <button onClick={() => run.cutOrMend(isCut ? 'mend' : 'cut', link)}>
          {isCut ? words.mendLink : words.cutLink}
        </button>
      </div>
      <p class="quiet" id="node-text">
        {sentenceOf(run, node)}
      </p>
      <NodeTable run={run} />
    </section>
  )
}

interface NodeFieldProps {
  readonly name: string
  readonly last: number
  readonly value: number
  readonly onInput: (node: number) => void
}

function NodeField({ name, last, value, onInput }: NodeFieldProps) {
  return (
    <label>
      <span>{name}</span>
      <input
        type="number"
        min="0"
        max={last}
        value={value}
        onInput={(event) => onInput(event.currentTarget.valueAsNumber)}
      />
    </label>
  )
}

function sentenceOf(run: MessageRun, node: number): string {
  // The field is empty.
  if (Number.isNaN(node)) return ''
  if (!run.hasNode(node)) return words.noNode(node)
  if (run.isDown(node)) return words.nodeDead(node)
  const { chronicle, shownMs } = run.playback
  return chronicle.stateAt(shownMs, node) === KNOWS
    ? words.nodeKnows(node, short(chronicle.learnedMs(node), 1))
    : words.nodeIgnorant(node)
}

function NodeTable({ run }: { readonly run: MessageRun }) {
  const isOpen = useSignal(false)
  void run.frame.value
  const { playback } = run
  const { nodes, chronicle, shownMs, states } = playback
  const shown = Math.min(nodes, MAX_ROWS)
  const { legend } = words
  const names = [legend.ignorant, legend.knows, legend.dead]
  return (
    <details onToggle={(event) => (isOpen.value = event.currentTarget.open)}>
      <summary>{words.everyNode}</summary>
      {isOpen.value && (
        <div class="wide" tabIndex={0} role="region" aria-label={words.everyNode}>
          <table>
            {shown < nodes && <caption>{words.first(grouped(shown), grouped(nodes))}</caption>}
            <thead>
              <tr>
                <th scope="col">{words.node}</th>
                <th scope="col">{words.state}</th>
                <th scope="col">{words.since}</th>
              </tr>
            </thead>
            <tbody id="nodes-table">
              {Array.from({ length: shown }, (_, node) => {
                const learnedMs = chronicle.learnedMs(node)
                return (
                  <tr key={node}>
                    <th scope="row">{node}</th>
                    <td>{names[states[node] ?? 0]}</td>
                    <td>{states[node] === KNOWS && learnedMs <= shownMs && `${short(learnedMs, 1)} ms`}</td>
                  </tr>
                )
              })}
            </tbody>
          </table>
        </div>
      )}
    </details>
  )
}
