import { sessionEventsContract } from '#support/contract/session-events-contract.ts'

sessionEventsContract(async () => ({}))
