import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse, parseAllDocuments } from 'yaml'
import { z } from 'zod'

export interface Resource {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string }
  data?: Record<string, string>
}

/**
 * The Kustomize features that `deploy/kubernetes` uses. The schemas are strict, so using another feature fails
 * the tests instead of being ignored.
 */
const kustomization = z.strictObject({
  apiVersion: z.literal('kustomize.config.k8s.io/v1beta1'),
  kind: z.literal('Kustomization'),
  namespace: z.string().optional(),
  images: z.array(z.strictObject({ name: z.string(), newName: z.string(), newTag: z.string() })).optional(),
  resources: z.array(z.string()),
  configMapGenerator: z.array(
    z.strictObject({
      name: z.string(),
      behavior: z.literal('merge').optional(),
      literals: z.array(z.string()),
    }),
  ),
  patches: z
    .array(
      z.strictObject({
        target: z.strictObject({ kind: z.string(), name: z.string().optional() }),
        patch: z.string(),
      }),
    )
    .default([]),
})

const jsonPatch = z.array(
  z.strictObject({ op: z.enum(['add', 'replace']), path: z.string(), value: z.unknown() }),
)

/**
 * Builds a kustomization without kubectl, which the tests do not require. Unlike `kubectl kustomize`, it does not
 * set the namespace and image or add a hash to ConfigMap names. The GitHub workflow runs the real command.
 */
export function kustomize(folder: string): Resource[] {
  const read = (file: string) => readFileSync(join(folder, file), 'utf8')
  const { resources, configMapGenerator, patches } = kustomization.parse(parse(read('kustomization.yaml')))
  const built = resources.flatMap((path): Resource[] =>
    path.endsWith('.yaml')
      ? parseAllDocuments(read(path)).map((document) => document.toJS())
      : kustomize(join(folder, path)),
  )
  const select = (kind: string, name?: string) => {
    const selected = built.filter((each) => each.kind === kind && (!name || each.metadata.name === name))
    if (selected.length === 0) throw new Error(`${folder} has no ${kind} ${name ?? ''}`)
    return selected
  }
  for (const { name, behavior, literals } of configMapGenerator) {
    const data = Object.fromEntries(literals.map((literal) => literal.split(/=(.*)/, 2)))
    if (behavior) for (const base of select('ConfigMap', name)) base.data = { ...base.data, ...data }
    else built.push({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data })
  }
  for (const { target, patch } of patches)
    for (const resource of select(target.kind, target.name))
      for (const { path, value } of jsonPatch.parse(parse(patch)))
        setAt(resource, path.split('/').slice(1), value)
  return built
}

function setAt(target: object, [key = '', ...rest]: readonly string[], value: unknown): void {
  if (rest.length === 0) Reflect.set(target, key, value)
  else setAt(Reflect.get(target, key), rest, value)
}
