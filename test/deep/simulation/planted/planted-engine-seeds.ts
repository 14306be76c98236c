/** A seed that detects each planted engine bug. These seeds generate small meshes, so the test is fast. */
export const PLANTED_ENGINE_SEEDS: Readonly<Record<string, number>> = {
  'a node does not refute suspicions': 5,
  'a delta has a gap': 5,
  'a delta omits tombstones': 23,
  'the digest hash ignores key changes': 5,
  'gossip omits dead and departed members': 84,
  'an indirect probe always reports success': 28,
  'a refutation does not increment the incarnation': 14,
  'a restart reuses its generation': 5,
  'the write queue is unbounded': 5,
}
