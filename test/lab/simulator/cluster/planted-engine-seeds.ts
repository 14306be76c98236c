/** A seed at which each planted bug of the engine is found. Their meshes are small, so that this takes a moment. */
export const PLANTED_ENGINE_SEEDS: Readonly<Record<string, number>> = {
  'a refutation is skipped': 5,
  'a delta has a gap': 5,
  'a tombstone is collected before everyone has it': 23,
  'the hash of the digest is stale': 5,
  'who is gone is left out of digests': 84,
  'a relay always says that it has reached the target': 28,
  'a refutation does not raise the incarnation': 14,
  'a generation is used again': 5,
  'a queue has no bound': 5,
}
