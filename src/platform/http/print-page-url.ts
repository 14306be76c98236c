interface Page {
  readonly protocol: 'http' | 'https'
  readonly host: string
  readonly port: number
}

interface Output {
  readonly isTTY?: boolean
  write(text: string): unknown
}

const ANY_ADDRESS = ['', '0.0.0.0', '::']

/** Shows a person at a terminal where a server's page is. Redirected output gets nothing, so logs remain pure JSON. */
export function printPageUrl({ protocol, host, port }: Page, output: Output): void {
  if (!output.isTTY) return

  const name = ANY_ADDRESS.includes(host) ? 'localhost' : host
  output.write(`Open ${protocol}://${name.includes(':') ? `[${name}]` : name}:${port}\n`)
}
