import { sessionEventsContract } from './session-events-contract.ts'

sessionEventsContract(async () => ({}))
