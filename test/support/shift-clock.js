// Preloaded into servers and commands, to shift their clocks.
import { isMainThread } from 'node:worker_threads'

let offsetMs = Number(process.env.CLOCK_OFFSET_MS)
let monotonicOffsetMs = 0
const { now } = Date
const monotonicNow = performance.now.bind(performance)

Date.now = () => now() + offsetMs
performance.now = () => monotonicNow() + monotonicOffsetMs
globalThis.Date = new Proxy(Date, {
  construct: (target, args, newTarget) =>
    Reflect.construct(target, args.length > 0 ? args : [Date.now()], newTarget),
})

if (isMainThread) {
  process.on('message', ({ wallMs = 0, monotonicMs = 0 }) => {
    offsetMs += wallMs
    monotonicOffsetMs += monotonicMs
    process.send('shifted')
  })
  // The listener must not keep a command from exiting.
  process.channel?.unref()
}
