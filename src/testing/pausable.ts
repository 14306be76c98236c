/**
 * A check that can call the rules thousands of times, and yields between those calls. A test runs it without a pause.
 * A playtest lets the event loop run at each `yield`, because it could otherwise ignore Ctrl-C for minutes.
 */
export type Pausable<Result = void> = Generator<void, Result>

export function runWithoutPause(check: Pausable): void {
  while (!check.next().done);
}
