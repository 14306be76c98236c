import type { NodeProgram } from '../node/node-port.ts'

/** A workload and our programs for it, the variants. */
export interface Workload {
  readonly defaultVariant: string
  /** One line about each variant. */
  readonly variants: Readonly<Record<string, string>>
  /** Programs are loaded on demand, so that a node starts fast. */
  load(variant: string): Promise<NodeProgram>
}

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  echo: workload('plain', async () => ({ plain: (await import('./echo.ts')).echo }), {
    plain: 'sends back what it was sent',
  }),
  'unique-ids': workload(
    'hybrid-clock',
    async () => ({ 'hybrid-clock': (await import('./unique-ids.ts')).uniqueIds }),
    {
      'hybrid-clock':
        'an id is a time that never repeats, the name of the node and a random part; no messages',
    },
  ),
  broadcast: workload('batched', async () => (await import('./broadcast.ts')).broadcasts, {
    single: 'for a single node: passes nothing on',
    'all-to-all': 'each value goes straight to every node: the fastest',
    tree: 'each value goes to a root node, which passes it on; another root if that one is cut off',
    batched: 'nodes collect values and send them together, by way of a hub: few messages, within 600 ms',
    wide: 'the same, collecting for longer: within 600 ms as Maelstrom itself measures it',
    throughput: 'the same, collecting for longest: fewest messages, within 1.9 s',
    auto: 'like batched; with little load each value goes straight to every node',
  }),
  'g-set': workload('batched', async () => ({ batched: (await import('./broadcast.ts')).gSet }), {
    batched: 'every node collects all elements; they are sent in batches',
  }),
  'g-counter': workload('crdt', async () => (await import('./counter.ts')).gCounters, {
    crdt: 'each node counts its own additions and sends them to the others; the value is the sum',
    'seq-kv': 'each node keeps its own count in the store seq-kv and reads those of the others',
  }),
  'pn-counter': workload('crdt', async () => (await import('./counter.ts')).pnCounters, {
    crdt: 'like g-counter, with a second count for subtractions',
    'seq-kv': 'the same, with the counts in the store seq-kv',
  }),
  kafka: workload('interleaved', async () => (await import('./kafka/variants.ts')).kafkas, {
    single: 'for a single node: logs in memory',
    multi: 'logs in the store lin-kv; compare-and-set decides who gets an offset',
    efficient: 'each key belongs to one node, found by consistent hashing; copies go out in batches',
    interleaved: 'each node has offsets of its own, so none asks another; polls show messages within 150 ms',
    'interleaved-slow': 'the same with fewer messages; polls show them within 600 ms',
  }),
  'txn-rw-register': workload('read-committed', async () => (await import('./txn.ts')).transactions, {
    'read-uncommitted': 'the program of read-committed: a weaker one would save nothing',
    'read-committed': 'each node has all registers; writes carry a stamp and go to the others in batches',
  }),
}

function workload<Name extends string>(
  defaultVariant: NoInfer<Name>,
  load: () => Promise<Readonly<Record<Name, NodeProgram>>>,
  variants: Readonly<Record<Name, string>>,
): Workload {
  return { defaultVariant, variants, load: async (variant) => (await load())[variant as Name] }
}

/** Without a name, finds the workload's default variant. */
export function findVariant(workloadName: string, name?: string) {
  const found = Object.hasOwn(WORKLOADS, workloadName) ? WORKLOADS[workloadName] : undefined
  if (!found) return { ok: false, message: unknown('workload', workloadName, WORKLOADS) } as const
  const chosen = name ?? found.defaultVariant
  if (!Object.hasOwn(found.variants, chosen))
    return { ok: false, message: unknown(`variant of ${workloadName}`, chosen, found.variants) } as const
  return { ok: true, name: chosen, load: () => found.load(chosen) } as const
}

function unknown(what: string, name: string, known: object): string {
  return `unknown ${what}: ${JSON.stringify(name)}; there are: ${Object.keys(known).join(', ')}`
}
