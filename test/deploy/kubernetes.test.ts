import { globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { parseAllDocuments } from 'yaml'
import {
  PLAYER_KEY,
  parseConfig,
  longestStopMs,
  unknownVariables,
  wrongVariables,
} from './server-environment.ts'

const FOLDER = join(import.meta.dirname, '../../deploy/kubernetes')

interface Probe {
  readonly httpGet: { readonly path: string }
}

interface Container {
  readonly env: ReadonlyArray<{
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
  }>
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
  readonly lifecycle?: { readonly preStop: { readonly sleep: { readonly seconds: number } } }
}

interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data?: Readonly<Record<string, string>>
  readonly stringData?: Readonly<Record<string, string>>
  readonly spec: {
    readonly replicas: number
    readonly template: {
      readonly spec: {
        readonly terminationGracePeriodSeconds: number
        readonly containers: readonly [Container]
      }
    }
    readonly rules: ReadonlyArray<{
      readonly http: { readonly paths: ReadonlyArray<{ readonly path: string }> }
    }>
  }
}

const manifests = globSync('*.yml', { cwd: FOLDER })
  .toSorted()
  .flatMap((file) =>
    parseAllDocuments(readFileSync(join(FOLDER, file), 'utf8')).map((document) => {
      const manifest: Manifest = document.toJS()
      return { name: `${basename(file)}: ${manifest.kind}`, manifest }
    }),
  )

function named(kind: string, name: string): Manifest {
  const found = manifests.find(({ manifest }) => manifest.kind === kind && manifest.metadata.name === name)
  if (!found) throw new Error(`there is no ${kind} ${name}`)
  return found.manifest
}

const schema = JSON.parse(readFileSync(join(import.meta.dirname, 'schemas/kubernetes.schema.json'), 'utf8'))
const ajv = new Ajv2020({ strict: false, allErrors: true, validateFormats: false })

function schemaErrors(manifest: Manifest): unknown {
  const validate = ajv.compile({ ...schema, $ref: `#/$defs/${manifest.kind}` })
  return validate(manifest) ? [] : validate.errors
}

/** The environment of a server as its pod gives it, with the values that the operator fills in. */
function resolveEnvironment(deployment: Manifest, podName: string): Record<string, string> {
  const [{ env }] = deployment.spec.template.spec.containers
  const fields: Readonly<Record<string, string>> = { 'metadata.name': podName }
  const declared = env.map(({ name, value, valueFrom }) => [
    name,
    value ?? fields[valueFrom?.fieldRef.fieldPath ?? ''] ?? '',
  ])
  return {
    ...named('ConfigMap', 'gamemesh').data,
    ...named('Secret', 'gamemesh').stringData,
    PLAYER_KEY,
    ...(Object.fromEntries(declared) as Record<string, string>),
  }
}

const main = named('Deployment', 'gamemesh-main')
const eu = named('Deployment', 'gamemesh-eu')
const servers = [
  { name: 'main', deployment: main, podName: 'gamemesh-main-6c5f7b8d9-hx2lq' },
  { name: 'eu', deployment: eu, podName: 'gamemesh-eu-7d9c6b5f4d-x2x7k' },
]

describe('the Kubernetes manifests', () => {
  it.each(manifests)('[OPS-3] $name is valid by the API of Kubernetes', ({ manifest }) => {
    expect(schemaErrors(manifest)).toEqual([])
  })

  it('[OPS-3] a misspelt field is found', () => {
    expect(schemaErrors({ ...main, spec: { ...main.spec, replica: 1 } } as Manifest)).toHaveLength(1)
  })

  it.each(servers)(
    '[OPS-3] give $name a valid environment, named after its pod',
    ({ name, deployment, podName }) => {
      const environment = resolveEnvironment(deployment, podName)
      expect(unknownVariables(environment)).toEqual([])
      const role = name === 'main' ? 'main' : 'regional'
      expect(parseConfig(environment)).toMatchObject({ role, region: name, instance: podName, port: 8080 })
    },
  )

  it.each(servers)(
    '[OPS-3] do not let $name run without a key for players, and bring none along',
    ({ deployment, podName }) => {
      const { PLAYER_KEY: shipped } = named('Secret', 'gamemesh').stringData ?? {}
      expect(shipped).toBe('')
      expect(wrongVariables({ ...resolveEnvironment(deployment, podName), PLAYER_KEY: '' })).toEqual([
        'PLAYER_KEY',
      ])
    },
  )

  it.each(servers)('[OPS-3] ask $name how it is, and give it time to stop', ({ deployment, podName }) => {
    const { containers, terminationGracePeriodSeconds } = deployment.spec.template.spec
    const [{ livenessProbe, readinessProbe, lifecycle }] = containers
    expect([livenessProbe, readinessProbe].map(({ httpGet }) => httpGet.path)).toEqual(['/health', '/ready'])
    const sleepMs = (lifecycle?.preStop.sleep.seconds ?? 0) * 1000
    const longestMs = sleepMs + longestStopMs(resolveEnvironment(deployment, podName))
    expect(terminationGracePeriodSeconds * 1000).toBeGreaterThan(longestMs)
  })

  it('[OPS-3] run two main servers, and let players reach /game/ alone, by a name that main knows', () => {
    expect(main.spec.replicas).toBe(2)
    const { rules } = named('Ingress', 'gamemesh').spec
    expect(rules).toMatchObject([{ host: 'game.example', http: { paths: [{ path: '/game/' }] } }])
    expect(parseConfig(resolveEnvironment(main, 'main-1')).allowedHosts).toContain('game.example')
  })
})
