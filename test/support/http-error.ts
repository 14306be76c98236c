/** An error as `http-errors` creates it. */
export function httpError(status: number, message: string, headers?: Record<string, string>): Error {
  return Object.assign(new Error(message), { status, headers, expose: true })
}
