import type { Cluster } from '../../src/backend/console/state.ts'

type Login = Cluster['server']['login']

/** Returns a command that starts a session. A server with guests has a secret key, so the CLI can sign a test token. */
export function curlSample(url: string, login: Login): string {
  const token = login === 'guests' ? '$(npx gamemesh token alice --player)' : '$ALICE_TOKEN'
  return [
    `curl -X POST ${url}/game/start`,
    ...(login ? [`-H "Authorization: Bearer ${token}"`] : []),
    "-H 'Content-Type: application/json'",
    `-d '{"user_id":"alice"}'`,
  ].join(' \\\n  ')
}

/** Returns a program that joins a match. On a server without queues, it only starts a session. */
export function clientSample(url: string, login: Login, queue: string | undefined): string {
  if (queue === undefined) return sessionSample(url, login)

  return `${sessionSample(url, login)}

// Finds an opponent, and prints this player's view after every move.
const match = await session.play('${queue}')
match.on('change', ({ state }) => console.log(state))`
}

function sessionSample(url: string, login: Login): string {
  if (login === 'guests')
    return `import { connect, loginAsGuest } from '@gamemesh/client'

const url = '${url}'
const { userId, token } = await loginAsGuest(url)
const client = await connect(url, { token })
const session = await client.start(userId)`

  return `import { connect } from '@gamemesh/client'

const client = await connect('${url}'${login ? ', { token: aliceToken }' : ''})
const session = await client.start('alice')`
}
