import { constants, setPriority } from 'node:os'

// Simulations run in virtual time, so they can use whatever CPU time the other tests leave. Child processes inherit the priority.
setPriority(constants.priority.PRIORITY_LOW)
