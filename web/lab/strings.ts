import type { Latency } from '../../src/lab/simulator/epidemic/options.ts'
import { language } from '../components/language-switch.tsx'
import type { Tool } from './stage/pointer.ts'
import { RUSSIAN } from './strings.ru.ts'

const links = (count: number) => (count === 1 ? '1 link' : `${count} links`)

export const ENGLISH = {
  title: 'Gossip lab',
  hint: 'Simulations run in your browser, in virtual time. The same seed always gives the same run, here and on the command line.',
  documentation: 'Documentation',
  experiment: 'Experiment',
  message: 'Broadcast one message',
  cluster: 'Mesh engine with faults',
  challenge: (name: string, workload: string) => `Challenge ${name}: ${workload}`,
  copyLink: 'Copy link',
  copyCommand: 'Copy as a command',
  copied: 'Copied',
  run: 'Run',
  running: 'Running…',
  /** A note that appears above the simulator's reports to explain that they are not translated. Empty in English. */
  reportLanguage: '',
  seed: 'Seed',
  nodes: 'Nodes',
  variant: 'Variant',
  kill: 'Kill',
  partition: 'Partition',
  duration: 'Duration',
  stage: 'Network diagram',
  tools: 'Pointer tool',
  tool: {
    cut: ['Cut links', 'Click a link, or drag across several.'],
    heal: ['Heal links', 'Click a cut link, or drag across several.'],
    kill: ['Kill or revive', 'Click a node.'],
    start: ['Start here', 'Click a node to restart the broadcast from it.'],
  } satisfies Record<Tool, readonly [name: string, hint: string]>,
  halve: 'Cut it in two',
  healAll: 'Heal all links',
  play: 'Play',
  pause: 'Pause',
  step: 'Step',
  restart: 'Restart',
  speed: 'Speed',
  speedLabel: (ms: number) => (ms >= 1000 ? `${ms / 1000} s per second` : `${ms} ms per second`),
  time: 'Time',
  ms: 'ms',
  legend: {
    informed: 'informed',
    uninformed: 'uninformed',
    dead: 'dead',
    message: 'message',
    lost: 'dropped message',
    cut: 'cut link',
  },
  curve: 'Coverage over time',
  predicted: 'predicted',
  coverage: (time: string, informed: string, nodes: string, dead: string | undefined) =>
    `At ${time}: ${informed} of ${nodes} nodes informed${dead === undefined ? '' : `, ${dead} dead`}.`,
  of: (part: string, whole: string, percent: string) => `${part} of ${whole} (${percent})`,
  manyNodes: 'Each square represents many nodes. A stronger color means that more of them are informed.',
  restarted: 'Restarted the run.',
  converged: (time: string, rounds: string) => `Converged after ${time} (${rounds} rounds).`,
  notConverged: (reached: number, live: number) =>
    `Not converged: the message reached ${reached} of ${live} live nodes.`,
  cut: (count: number) => `Cut ${links(count)}.`,
  healed: (count: number) => `Healed ${links(count)}.`,
  died: (node: number) => `Killed node ${node}.`,
  revived: (node: number) => `Revived node ${node} with empty state.`,
  begins: (node: number) => `The broadcast starts at node ${node}.`,
  nodeControls: 'Node controls',
  node: 'Node',
  noNode: (node: number) => `Node ${node} does not exist.`,
  nodeInformed: (node: number, time: string) => `Node ${node} received the message at ${time}.`,
  nodeDead: (node: number) => `Node ${node} is dead.`,
  nodeUninformed: (node: number) => `Node ${node} has not received the message yet.`,
  startHere: 'Start here',
  killNode: 'Kill',
  revive: 'Revive',
  cutAll: 'Isolate',
  healNode: 'Reconnect',
  peer: 'Link to node',
  cutLink: 'Cut link',
  healLink: 'Heal link',
  everyNode: 'Node states',
  first: (shown: string, all: string) => `First ${shown} of ${all}`,
  state: 'State',
  since: 'Received at',
  settings: 'Settings',
  fanout: 'Fanout',
  loss: 'Loss',
  strategy: 'Strategy',
  topology: 'Topology',
  latency: 'Latency',
  latencies: {
    constant: 'constant',
    uniform: 'uniform',
    exponential: 'exponential',
    'log-normal': 'log-normal',
    regions: 'cloud regions',
  } satisfies Record<Latency['kind'], string>,
  latencyField: {
    ms: 'Value (ms)',
    from: 'Minimum (ms)',
    to: 'Maximum (ms)',
    mean: 'Mean (ms)',
    median: 'Median (ms)',
    sigma: 'Sigma',
  },
  statistics: 'Statistics',
  statisticsCaption: (time: string) => `Totals from 0 to ${time}`,
  statistic: {
    coverage: 'Informed nodes',
    convergence: 'Convergence time',
    rounds: 'Measured rounds',
    predicted: 'Predicted rounds',
    round: 'Round duration',
    messages: 'Messages sent',
    dropped: 'Messages dropped',
    duplicates: 'Duplicates',
    hops: 'Average hops',
    hash: 'Report hash',
  },
  prediction: (rounds: string, formula: string) => `${rounds} (${formula})`,
  report: 'Report as JSON',
  tooLong: 'The report is too long to display.',
  byServer: 'Run these settings on the server:',
}

export type Strings = typeof ENGLISH

export const strings = language === 'ru' ? RUSSIAN : ENGLISH

export const formatCount = (count: number) => count.toLocaleString(language)

export const formatDecimal = (value: number, maximumFractionDigits = 1) =>
  value.toLocaleString(language, { maximumFractionDigits, useGrouping: false })

export const formatPercent = (fraction: number) => `${formatDecimal(fraction * 100)}%`

export const formatMs = (ms: number) => `${formatDecimal(ms)} ${strings.ms}`
