import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { meshAddresses } from '../../../src/backend/startup/mesh-node.ts'
import { post } from '../../support/backend/api-fixture.ts'
import { newMain } from '../../support/backend/composed-main.ts'
import { kustomize, type Resource } from './kustomize.ts'
import {
  PLAYER_KEY,
  parseConfig,
  longestStopMs,
  unknownVariables,
  wrongVariables,
} from '../../support/server-environment.ts'

const OVERLAYS = join(import.meta.dirname, '../../../deploy/kubernetes/overlays')
const POD_NAME = 'gamemesh-7d9c6b5f4d-x2x7k'
const POD_IP = '10.2.0.7'
const POD_FIELDS: Readonly<Record<string, string>> = { 'metadata.name': POD_NAME, 'status.podIP': POD_IP }

interface Probe {
  readonly httpGet: { readonly path: string }
}

interface Container {
  readonly envFrom: ReadonlyArray<{ readonly configMapRef?: { readonly name: string } }>
  readonly env: ReadonlyArray<{
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
  }>
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
  readonly lifecycle: { readonly preStop: { readonly sleep: { readonly seconds: number } } }
}

interface Manifest extends Resource {
  readonly spec: {
    readonly type?: string
    readonly loadBalancerSourceRanges?: readonly string[]
    readonly podSelector?: object
    readonly ingress?: readonly PolicyRule[]
    readonly egress?: readonly PolicyRule[]
    readonly template: {
      readonly metadata: { readonly labels: { readonly app: string } }
      readonly spec: {
        readonly nodeSelector?: Readonly<Record<string, string>>
        readonly terminationGracePeriodSeconds: number
        readonly containers: readonly [Container]
      }
    }
  }
}

interface PolicyRule {
  readonly from?: readonly PolicyPeer[]
  readonly to?: readonly PolicyPeer[]
  readonly ports?: readonly { readonly protocol: string; readonly port: number }[]
}

interface PolicyPeer {
  readonly ipBlock?: { readonly cidr: string }
  readonly podSelector?: object
  readonly namespaceSelector?: object
}

const PRIVATE_RANGES = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16']

const sites = readdirSync(OVERLAYS).map((site) => ({
  site,
  manifests: kustomize(join(OVERLAYS, site)) as Manifest[],
}))

function find(manifests: readonly Manifest[], kind: string, name: string): Manifest {
  const found = manifests.find((manifest) => manifest.kind === kind && manifest.metadata.name === name)
  if (!found) throw new Error(`there is no ${kind} ${name}`)
  return found
}

/** Resolves a container's environment as the kubelet does. The operator's Secret supplies PLAYER_KEY. */
function resolveEnvironment(manifests: readonly Manifest[], { envFrom, env }: Container) {
  const environment: Record<string, string> = {}
  for (const { configMapRef } of envFrom)
    Object.assign(
      environment,
      configMapRef ? find(manifests, 'ConfigMap', configMapRef.name).data : { PLAYER_KEY },
    )
  for (const { name, value, valueFrom } of env)
    environment[name] =
      value?.replaceAll(/\$\((\w+)\)/g, (reference, other) => environment[other] ?? reference) ??
      POD_FIELDS[valueFrom?.fieldRef.fieldPath ?? ''] ??
      ''
  return environment
}

const servers = sites.flatMap(({ site, manifests }) =>
  manifests
    .filter(({ kind }) => kind === 'Deployment')
    .map(({ metadata: { name }, spec: { template } }) => {
      const environment = resolveEnvironment(manifests, template.spec.containers[0])
      return { site, name, manifests, template, environment, config: parseConfig(environment) }
    }),
)
const regions = servers.filter(({ config }) => config.role === 'regional')
const main = servers.find(({ config }) => config.role === 'main')
if (!main) throw new Error('no overlay runs the main server')

const schema = JSON.parse(readFileSync(join(import.meta.dirname, 'schemas/kubernetes.schema.json'), 'utf8'))
const ajv = new Ajv2020({ strict: false, allErrors: true, validateFormats: false }).addSchema(schema, 'api')

function schemaErrors(manifest: Resource): unknown[] {
  return ajv.validate(`api#/$defs/${manifest.kind}`, manifest) ? [] : (ajv.errors ?? [])
}

describe('the Kubernetes overlays', () => {
  it.each(sites)('[OPS-3] $site is valid for the Kubernetes API and contains no Secret', ({ manifests }) => {
    expect(manifests.map(({ kind }) => kind)).not.toContain('Secret')
    expect(manifests.flatMap(schemaErrors)).toEqual([])
  })

  it('[OPS-3] fail validation if a field is misspelled', () => {
    const deployment = find(main.manifests, 'Deployment', main.name)
    const misspelled = { ...deployment, spec: { ...deployment.spec, replica: 1 } }
    expect(schemaErrors(misspelled)).toHaveLength(1)
  })

  it('[OPS-3] run one region per site, and a main server in eu that uses latency-based placement', () => {
    expect(servers.map(({ site, config }) => `${site}: ${config.region}`).toSorted()).toEqual([
      'asia: asia',
      'eu: eu',
      'eu: main',
      'us: us',
    ])
    expect(main.config.placementPolicy).toBe('latency')
    expect(new Set(regions.map(({ config }) => config.location?.longitude)).size).toBe(sites.length)
  })

  it('[OPS-3] select different nodes at each site', () => {
    const nodeRegions = servers.map(
      ({ template }) => template.spec.nodeSelector?.['topology.kubernetes.io/region'],
    )
    expect(nodeRegions).not.toContain(undefined)
    expect(new Set(nodeRegions).size).toBe(sites.length)
  })

  it.each(regions)('[OPS-3] let $site register its pod address with main', async ({ config }) => {
    const { app } = newMain({ allowedHosts: main.config.allowedHosts })
    const registration = { region: config.region, base_url: config.publicUrl }
    const { host } = new URL(config.mainServerUrl ?? '')
    expect(await post(app, '/api/regions/register', registration, { host })).toMatchObject({
      status: 200,
      body: { base_url: `http://${POD_IP}:8080` },
    })
  })

  it('[OPS-3] expose the private routes of main to private networks only', () => {
    const exposed = sites.flatMap(({ manifests }) =>
      manifests.filter((each) => each.kind === 'Service' && each.spec.type),
    )
    expect(exposed.map(({ spec }) => spec)).toMatchObject([
      {
        type: 'LoadBalancer',
        selector: main.template.metadata.labels,
        loadBalancerSourceRanges: PRIVATE_RANGES,
      },
    ])
  })
})

describe.each(servers)('$name in $site', ({ site, name, manifests, template, environment, config }) => {
  it('[OPS-3] has a valid environment and is named after its pod', () => {
    expect(unknownVariables(environment)).toEqual(['POD_IP'])
    expect(config).toMatchObject({ instance: POD_NAME, port: 8080 })
  })

  it('[OPS-3] expires and deletes sessions, with the TTL that the guide states', () => {
    const guide = readFileSync(join(import.meta.dirname, '../../../docs/operate/kubernetes.md'), 'utf8')
    const [, seconds] = /base configuration sets `SESSION_TTL_SECONDS=(\d+)`/.exec(guide) ?? []
    expect(config.sessionSettings.ttlMs).toBe(Number(seconds) * 1000)
    expect(config.retentionMs).toBeGreaterThan(0)
  })

  it('[OPS-3] does not start without PLAYER_KEY', () => {
    expect(wrongVariables({ ...environment, PLAYER_KEY: '' })).toEqual(['PLAYER_KEY'])
  })

  it('[ACC-662] trusts the ingress controller, and leaves guest login off', () => {
    expect(config).toMatchObject({ trustedProxies: 1, allowsGuests: false })
  })

  it('[OPS-3] has probes and enough time to shut down', () => {
    const [{ livenessProbe, readinessProbe, lifecycle }] = template.spec.containers
    expect([livenessProbe, readinessProbe].map(({ httpGet }) => httpGet.path)).toEqual(['/health', '/ready'])
    const longestMs = lifecycle.preStop.sleep.seconds * 1000 + longestStopMs(environment)
    expect(template.spec.terminationGracePeriodSeconds * 1000).toBeGreaterThan(longestMs)
  })

  it('[OPS-3] uses the local data center of a keyspace that is replicated to every site', () => {
    expect(config.storage).toMatchObject({ consistency: 'LOCAL_QUORUM', localDataCenter: site })
    for (const other of sites) expect(config.storage).toHaveProperty(['replication', other.site])
  })

  it('[OPS-3] joins the mesh at its pod address, on a fixed port', () => {
    expect(meshAddresses(config)).toEqual({ listen: '0.0.0.0:7946', advertise: `${POD_IP}:7946` })
  })

  it('[OPS-21] is limited to HTTP, the mesh, Cassandra, DNS and public HTTPS by a network policy', () => {
    const { spec } = find(manifests, 'NetworkPolicy', 'gamemesh')
    expect(spec).toMatchObject({
      policyTypes: ['Ingress', 'Egress'],
      podSelector: {
        matchExpressions: [
          { key: 'app', operator: 'In', values: expect.arrayContaining([template.metadata.labels.app]) },
        ],
      },
    })
    const summarize = ({ from, to, ports }: PolicyRule) => ({
      peers: (from ?? to)?.map(({ ipBlock, ...selectors }) => ipBlock?.cidr ?? selectors),
      ports: ports?.map(({ protocol, port }) => `${port}/${protocol}`),
    })
    const namespaces = (matchLabels: object) => [{ namespaceSelector: { matchLabels } }]
    const http = `${config.port}/TCP`
    const betweenServers = {
      peers: [{ podSelector: spec.podSelector }, ...PRIVATE_RANGES],
      ports: [http, `${meshAddresses(config).listen.split(':')[1]}/TCP`],
    }
    expect(spec.ingress?.map(summarize)).toEqual([
      betweenServers,
      { peers: namespaces({ 'gamemesh-access': 'http' }), ports: [http] },
    ])
    expect(spec.egress?.map(summarize)).toEqual([
      betweenServers,
      {
        peers: [{ namespaceSelector: {} }, ...PRIVATE_RANGES],
        ports: [`${environment['CASSANDRA_HOSTS']?.split(':')[1]}/TCP`],
      },
      { peers: ['0.0.0.0/0'], ports: ['443/TCP'] },
      { peers: namespaces({ 'kubernetes.io/metadata.name': 'kube-system' }), ports: ['53/UDP', '53/TCP'] },
    ])
    expect(spec.egress?.[2]?.to).toMatchObject([
      { ipBlock: { except: expect.arrayContaining([...PRIVATE_RANGES]) } },
    ])
  })

  it('[OPS-3] exposes only /game/ to players, over TLS, on a hostname that the server accepts and advertises', () => {
    const host = config.role === 'main' ? config.allowedHosts[0] : new URL(config.playerUrl ?? '').host
    expect(find(manifests, 'Ingress', name).spec).toMatchObject({
      tls: [{ hosts: [host] }],
      rules: [{ host, http: { paths: [{ path: '/game/', backend: { service: { name } } }] } }],
    })
    expect(find(manifests, 'Service', name).spec).toMatchObject({ selector: template.metadata.labels })
  })
})
