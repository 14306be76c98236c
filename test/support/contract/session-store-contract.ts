import { describe } from '@jest/globals'
import { type OpenStores, useServers } from './contract-servers.ts'
import { deletionRules } from './rules/deletions.ts'
import { expiryRules } from './rules/expiry.ts'
import { policyRules } from './rules/policies.ts'
import { rejectionRules } from './rules/rejections.ts'
import { listRules } from './rules/lists.ts'
import { relocationRules } from './rules/relocations.ts'
import { ownerRules } from './rules/owners.ts'
import { raceRules } from './rules/races.ts'
import { startAndExitRules } from './rules/start-and-exit.ts'
import { stringRules } from './rules/strings.ts'

export type { OpenStores, StoresUnderTest } from './contract-servers.ts'

/**
 * The contract that every session store must satisfy. Each test uses unique users and regions, so runs can share the
 * same data.
 */
export function sessionStoreContract(name: string, open: OpenStores): void {
  describe(`session store: ${name}`, () => {
    describe('the default settings', () => {
      const servers = useServers(open)
      startAndExitRules(servers)
      ownerRules(servers)
      listRules(servers)
      raceRules(servers)
      stringRules(servers)
      rejectionRules(servers)
    })
    policyRules(open)
    expiryRules(open)
    relocationRules(open)
    deletionRules(open)
  })
}
