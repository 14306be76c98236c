// TODO: w2 and w6 replace TODO_STORE, and w5 and w6 replace TODO_ALLOCATOR. Whoever removes the last use deletes this file.
import type { Allocator, MatchStore, VersionedRow } from './ports.ts'

const rows = new Map<string, VersionedRow>()
export const TODO_STORE: MatchStore = {
  read: async (table, key) => rows.get(table + key),
  async compareAndSet(table, key, expected, row) {
    return rows.get(table + key)?.version === expected && Boolean(rows.set(table + key, row))
  },
  deleteTicket: async (userId) => rows.delete(`tickets${userId}`),
  addReport: async () => {},
  listReports: async () => [],
}
export const TODO_ALLOCATOR: Allocator = { allocate: () => Promise.reject(new Error('not implemented')) }
