/** Returns a shell command that prints a random secret of 32 bytes. Windows has no `openssl`. */
export function secretCommand(encoding: 'base64' | 'hex', platform: string): string {
  if (platform !== 'win32') return `openssl rand -${encoding} 32`
  return `node -p "require('node:crypto').randomBytes(32).toString('${encoding}')"`
}
