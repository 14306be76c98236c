// Preloaded into servers and commands, to shift their wall clock.
const offsetMs = Number(process.env.CLOCK_OFFSET_MS)
const { now } = Date

Date.now = () => now() + offsetMs
globalThis.Date = new Proxy(Date, {
  construct: (target, args, newTarget) =>
    Reflect.construct(target, args.length > 0 ? args : [Date.now()], newTarget),
})
