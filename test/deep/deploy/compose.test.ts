// Runs docker-compose.yml and the Dockerfile on a real Docker engine.
// Each test first brings the stack to the state that it needs.
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { WebSocket } from 'ws'
import { connect } from '#src/client/index.ts'
import { ComposeStack, IMAGE, PUBLIC } from './compose-stack.ts'
import { eventually } from '#support/eventually.ts'
import { allMatched, WaitingPlayer } from '#support/waiting-player.ts'

const { DOMAIN } = PUBLIC

let stack: ComposeStack

beforeAll(async () => void (stack = await ComposeStack.create()))
afterAll(() => stack?.remove())

async function callMain(method: string, path: string, body?: object, token?: string) {
  const response = await fetch(stack.url('main') + path, {
    method,
    headers: { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) },
    ...(body && { body: JSON.stringify(body) }),
  })
  return { status: response.status, body: (await response.json()) as Record<string, unknown> }
}

async function callCaddy(path: string, body?: object, token?: string) {
  const outgoing = request({
    host: '127.0.0.1',
    port: stack.httpsPort,
    servername: DOMAIN,
    rejectUnauthorized: false,
    method: body ? 'POST' : 'GET',
    path,
    headers: {
      host: DOMAIN,
      'content-type': 'application/json',
      ...(token && { authorization: `Bearer ${token}` }),
    },
  }).end(body && JSON.stringify(body))
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage]
  return { status: response.statusCode, text: await text(response) }
}

/** Opens a live feed through Caddy, and returns its first message. */
async function readFeedThroughCaddy(path: string, token: string): Promise<unknown> {
  const options = { servername: DOMAIN, rejectUnauthorized: false, headers: { host: DOMAIN } }
  const socket = new WebSocket(`wss://127.0.0.1:${stack.httpsPort}${path}`, options)
  try {
    await once(socket, 'open')
    socket.send(JSON.stringify({ type: 'token', token }))
    return JSON.parse(String((await once(socket, 'message', { signal: AbortSignal.timeout(30_000) }))[0]))
  } finally {
    socket.terminate()
  }
}

/** Runs `up -d` with a `.env` that main rejects, and returns the first match in main's log. */
async function failToStart(variables: Record<string, string>, message: RegExp): Promise<string> {
  stack.writeEnv(variables)
  await expect(stack.run('docker-compose up -d')).rejects.toThrow(/unhealthy|exited/)
  const log = await stack.run('docker-compose logs --no-color main')
  expect(log).toMatch(message)
  return message.exec(log)?.[0] ?? ''
}

describe('without a .env file', () => {
  beforeAll(() => stack.up())

  it('[OPS-9] starts Cassandra, main, eu and us, with rotating logs', async () => {
    const containers = await stack.containers()
    expect(Object.keys(containers).toSorted()).toEqual(['cassandra', 'eu', 'main', 'us'])
    for (const container of Object.values(containers))
      expect(container).toMatchObject({
        RestartCount: 0,
        State: { Health: { Status: 'healthy' } },
        HostConfig: { LogConfig: { Config: { 'max-size': '10m' } } },
      })
    expect(await (await fetch(stack.url('main'))).text()).toMatch(/<!doctype html>/i)
  })

  it('[OPS-1040] prints where to go when the cluster is ready, and only the warnings and errors of Cassandra', async () => {
    const banner = await eventually('main has announced both regions', async () => {
      const log = await stack.run('docker-compose logs --no-color main')
      return /is ready\n.*\n.*Regions +eu, us\n.*/.exec(log)?.[0]
    })
    expect(banner).toContain(`${stack.url('main')}/console`)
    const cassandraLog = await stack.run('docker-compose logs --no-color cassandra')
    expect(cassandraLog).toContain('WARN')
    expect(cassandraLog).not.toContain('INFO')
    const serverLog = await stack.run('docker-compose logs --no-color main eu us')
    expect(serverLog.match(/authentication is off/g)).toHaveLength(1)
  })

  it('[OPS-1560] logs a successful request with its ID, but no health checks or heartbeats', async () => {
    const user = crypto.randomUUID()
    expect((await callMain('POST', '/game/start', { user_id: user })).status).toBe(201)
    const log = await eventually('main logs the request', async () => {
      const output = await stack.run('docker-compose logs --no-color main')
      return output.includes(user) && output
    })
    expect(log).toMatch(new RegExp(`"request_id":"[^"]+","user_id":"${user}"`))
    expect(log).not.toMatch(/"path":"\/(health|ready|api\/regions\/register)","status":200/)
  })

  it("[OPS-20] limits each container's memory, and Node fits its heap within the limit", async () => {
    const containers = await stack.containers()
    for (const container of Object.values(containers)) expect(container?.HostConfig.Memory).toBeGreaterThan(0)
    const heapLimit = await stack.run(
      'docker-compose exec -T main node -p "v8.getHeapStatistics().heap_size_limit"',
    )
    expect(Number(heapLimit)).toBeLessThan(0.75 * (containers['main']?.HostConfig.Memory ?? 0))
  })

  it('[OPS-9] places a player in the nearest region, by latency or by location', async () => {
    const place = async (player: object) =>
      (await callMain('POST', '/game/start', { user_id: crypto.randomUUID(), ...player })).body['region']
    expect(await place({ latencies_ms: { eu: 120, us: 20 } })).toBe('us')
    expect(await place({ location: { latitude: 40.7, longitude: -74 } })).toBe('us')
    expect(await place({ location: { latitude: 52.5, longitude: 13.4 } })).toBe('eu')
  })

  it('[MATCH-21] matches two players in the duel queue', async () => {
    for (const player of ['alice', 'bob'])
      expect((await callMain('PUT', `/game/players/${player}/ticket`, { queue: 'duel' })).status).toBe(201)
    await eventually('alice is matched', async () => {
      const { body } = await callMain('GET', '/game/players/alice/ticket')
      return body['status'] === 'matched' || undefined
    })
  })

  it('[OPS-9] keeps a player online while the main server is down, and relocates the player when the region is killed', async () => {
    expect(await stack.regions()).toEqual([
      { region: 'eu', url: stack.url('eu') },
      { region: 'us', url: stack.url('us') },
    ])
    const session = await (await connect(stack.url('main'))).start('ann', { region: 'eu' })
    try {
      expect(session.region).toBe('eu')
      await stack.run('docker-compose kill main')
      session.setScore(1)
      expect(await session.waitForSave()).toBe(true)
      await stack.run('docker-compose start main')
      await stack.run('docker-compose kill eu')
      await eventually('the session is in us', () => session.region === 'us' || undefined)
      session.setScore(2)
      expect(await session.waitForSave()).toBe(true)
      expect((await stack.containers())['eu']?.State.Status).toBe('exited')
      await stack.run('docker-compose start eu')
      await eventually('eu is back', async () => (await stack.regions()).length === 2 || undefined)
    } finally {
      await session.exit()
      await stack.up()
    }
  })

  it('[DISC-9] relocates a player when the region loses its network, and matches players there once it is back', async () => {
    const { eu } = await stack.containers()
    const [network] = Object.keys(eu?.NetworkSettings.Networks ?? {})
    const session = await (await connect(stack.url('main'))).start('dan', { region: 'eu' })
    expect(session.region).toBe('eu')

    await stack.run(`docker network disconnect ${network} ${eu?.Id}`)
    try {
      session.setScore(1)
      await eventually('the session is in us', () => session.region === 'us')
      expect(await session.waitForSave()).toBe(true)
      await eventually('main offers only us', async () => (await stack.regions()).length === 1)
    } finally {
      await stack.run(`docker network connect --alias eu ${network} ${eu?.Id}`)
      await session.exit()
    }

    await eventually('eu is back', async () => (await stack.regions()).length === 2)
    using inEu = await WaitingPlayer.connect([stack.url('eu')])
    using inUs = await WaitingPlayer.connect([stack.url('us')])
    await Promise.all([inEu.play(), inUs.play()])
    await allMatched([inEu, inUs])
    await eventually('doctor passes', () => stack.run('docker-compose exec -T main gamemesh doctor'))
    expect((await stack.containers())['eu']?.RestartCount).toBe(eu?.RestartCount)
  })

  it('[OPS-11] runs CLI commands with exec and run, and accepts the operator token that they print', async () => {
    expect((await callMain('POST', '/api/regions/eu/drain')).status).toBe(401)
    const token = await stack.run('docker-compose exec -T main gamemesh token admin')
    expect((await callMain('POST', '/api/regions/eu/drain', undefined, token)).status).toBe(200)
    expect((await callMain('DELETE', '/api/regions/eu/drain', undefined, token)).status).toBe(200)
    expect(await stack.run('docker-compose run --rm main doctor')).toContain('http://eu:')
    await expect(stack.run('docker-compose exec -T main gamemesh tokn')).rejects.toThrow('"gamemesh --help"')
  })

  it('[OPS-11] runs Node as process 1, and shuts down cleanly on SIGTERM', async () => {
    const commandLine = await stack.run('docker-compose exec -T us cat /proc/1/cmdline')
    expect(commandLine.split('\0')).toEqual(['node', '/usr/local/bin/gamemesh', 'serve', ''])
    try {
      await eventually('us is ready', async () => (await fetch(`${stack.url('us')}/ready`)).ok)
      await stack.run('docker-compose stop us')
      expect((await stack.containers())['us']?.State).toMatchObject({ Status: 'exited', ExitCode: 0 })
      expect(await stack.run('docker-compose logs --no-color --tail 1 us')).toContain('"stopped"')
    } finally {
      await stack.up()
    }
  })
})

describe('with a .env file', () => {
  it("[OPS-9] applies the file's settings, ignores settings meant for a local server, and prints a fix that works", async () => {
    await stack.up()
    const variables = {
      ACTIVE_SESSION_POLICY: 'reject',
      REGION_CAPACITY: '70',
      HOST: '127.0.0.1',
      PORT: '3000',
      REGION: 'asia',
      STORAGE: 'embedded',
      CASSANDRA_HOSTS: 'localhost:9042',
      CASSANDRA_LOCAL_DC: 'asia',
    }
    try {
      await stack.run(await failToStart(variables, /STORAGE=.* settings --apply/))
      await stack.up(variables)
      const start = () => callMain('POST', '/game/start', { user_id: 'bob' })
      expect([(await start()).status, (await start()).status]).toEqual([201, 409])
      expect((await callMain('GET', '/api/regions')).body['regions']).toContainEqual(
        expect.objectContaining({ region: 'eu', status: 'available', capacity: 70 }),
      )
    } finally {
      stack.writeEnv()
      await stack.run('docker-compose run --rm main settings --apply')
    }
  })
})

describe('with the public file', () => {
  // A protected keyspace stays protected, so these tests have their own.
  const keyspace = { CASSANDRA_KEYSPACE: 'public_game' }
  const publicVariables = { ...keyspace, ...PUBLIC }

  it('[OPS-2] does not start without PLAYER_KEY', async () => {
    stack.writeEnv({ ...publicVariables, PLAYER_KEY: '' })
    await expect(stack.run('docker-compose up -d')).rejects.toThrow('public servers need PLAYER_KEY')
  })

  it('[OPS-2] lets Caddy connect to the servers, but not to Cassandra', async () => {
    await stack.up(publicVariables)
    const containers = await stack.containers()
    const [store] = Object.values(containers['cassandra']?.NetworkSettings.Networks ?? {})
    // Caddy's image has no Bash, so the probe runs in the servers' image and shares the container's network.
    const canConnect = (service: string, host: string, port: string) =>
      stack.run(
        `docker run --rm --network container:${containers[service]?.Id} --entrypoint bash ${IMAGE} ` +
          `-c 'timeout 3 bash -c "exec 3<>/dev/tcp/${host}/${port}" && echo yes || echo no'`,
      )
    expect(await canConnect('main', store?.IPAddress ?? '', '9042')).toBe('yes')
    expect(await canConnect('caddy', store?.IPAddress ?? '', '9042')).toBe('no')
    expect(await canConnect('caddy', 'main', new URL(stack.url('main')).port)).toBe('yes')
  })

  it('[OPS-2] serves only player routes at the public URLs, and works with plain `up` and `down`', async () => {
    await stack.up(publicVariables)
    await eventually('Caddy has a certificate', () => callCaddy('/game/regions'))
    expect(await stack.regions()).toEqual([
      { region: 'eu', url: `https://${DOMAIN}/eu` },
      { region: 'us', url: `https://${DOMAIN}/us` },
    ])
    for (const path of ['/', '/metrics', '/api/regions', '/eu/metrics', '/eu/game/../metrics'])
      expect([path, (await callCaddy(path)).status]).toEqual([path, 404])
    // Caddy matches these paths as /game/, but a server would route them to its operator API.
    for (const path of ['/api/users/..%2F..%2Fgame%2F', '/eu/api/users/..%2F..%2Fgame%2F'])
      expect([path, await callCaddy(path)]).toEqual([path, { status: 404, text: '' }])
    const token = await stack.run('docker-compose exec -T main gamemesh token --player cat')
    expect((await callCaddy('/game/start', { user_id: 'cat' })).status).toBe(401)

    await stack.up(publicVariables)
    expect((await stack.containers())['main']?.RestartCount).toBe(0)
    await stack.run('docker-compose kill main')
    const started = await callCaddy('/us/game/start', { user_id: 'cat' }, token)
    expect(JSON.parse(started.text)).toMatchObject({ region: 'us', status: 'active' })
    const feedPath = `/us/game/sessions/${JSON.parse(started.text).session_id}/live`
    expect(await readFeedThroughCaddy(feedPath, token)).toMatchObject({ type: 'session', region: 'us' })

    await stack.run('docker-compose down')
    expect(await stack.containers()).toEqual({})

    // The volume keeps both the session and the protection.
    await stack.run(await failToStart(keyspace, /STORAGE=.* settings --open/))
    await stack.up(keyspace)
    const { body } = await callMain('GET', '/game/sessions?user_id=cat')
    expect(body['sessions']).toMatchObject([{ session_id: JSON.parse(started.text).session_id }])
  })
})
