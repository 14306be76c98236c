import { types } from 'node:util'

const REPORT = Symbol('reports a rejected promise of the rules')

/** Keeps the rejected promises of a context from stopping the process. */
export function catchRejections(prototype: object, report: (message: string) => void): void {
  Object.defineProperty(prototype, REPORT, { value: report })
  if (!process.listeners('unhandledRejection').includes(onRejection))
    process.on('unhandledRejection', onRejection)
}

/** Monitoring agents enable async hooks, and so does `AsyncLocalStorage` on Node 22. The hooks tag every new promise. */
export function hasAsyncHooks(): boolean {
  return Object.getOwnPropertySymbols(Promise.resolve()).length > 0
}

function onRejection(reason: unknown, promise: Promise<unknown>): void {
  const report = Reflect.get(promise, REPORT)
  if (report) report(describeReason(reason))
  // Any listener turns off Node's default, which is to stop the process.
  else if (process.listenerCount('unhandledRejection') === 1) throw reason
}

/** No time limit applies here, so this must not call a getter or `toString` of the rules. */
function describeReason(reason: unknown): string {
  const message = types.isNativeError(reason)
    ? Object.getOwnPropertyDescriptor(reason, 'message')?.value
    : reason
  return typeof message === 'string' ? message : 'no message'
}
