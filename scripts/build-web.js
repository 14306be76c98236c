// Bundles local play, builds the browser pages from `web` into `dist/web`, and writes a Brotli-compressed copy of each
// file. Then adds what a server uses from Swagger UI and OpenTelemetry, so that it does not need their packages. Run it
// after the compiler.
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { brotliCompressSync } from 'node:zlib'
import { rolldown } from 'rolldown'
import { build } from 'vite'

const root = join(import.meta.dirname, '..')
const SWAGGER_UI_FILES = [
  'swagger-ui.css',
  'swagger-ui-bundle.js',
  'favicon-32x32.png',
  'swagger-ui-bundle.js.LICENSE.txt',
  'LICENSE',
  'NOTICE',
]

// With any other value, Vite makes a development build, which is larger and contains this machine's paths.
process.env.NODE_ENV = 'production'

await bundleLocalPlay()

for (const mode of ['replay', 'render', 'pages', 'cards'])
  await build({
    configFile: join(root, 'web', 'vite.config.ts'),
    mode,
    logLevel: 'warn',
    build: { rolldownOptions: { output: { postFooter: ({ moduleIds }) => licenseComment(moduleIds) } } },
  })
const folder = join(root, 'dist', 'web')
for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
  const path = join(entry.parentPath, entry.name)
  if (entry.isFile()) writeFileSync(`${path}.br`, brotliCompressSync(readFileSync(path)))
}

for (const file of SWAGGER_UI_FILES)
  cpSync(join(root, 'node_modules', 'swagger-ui-dist', file), join(folder, 'swagger-ui', file))

const sdk = await rolldown({
  input: join(root, 'src/backend/telemetry/otel-sdk.ts'),
  platform: 'node',
  external: ['@opentelemetry/api'],
  // The SDK's ES modules load gRPC in a way that a bundler cannot follow.
  resolve: { conditionNames: ['node', 'require'] },
})
await sdk.write({
  file: join(root, 'dist/backend/telemetry/otel-sdk.js'),
  codeSplitting: false,
  comments: { jsdoc: false },
  postFooter: ({ moduleIds }) => licenseComment(moduleIds),
})
await sdk.close()

/**
 * Bundles the server's engine for browsers. The bundle imports the client's modules instead of including them, so that
 * a page has one `Match` class and one `GamemeshError`.
 */
async function bundleLocalPlay() {
  const shims = join(root, 'src/local/node-shims.ts')

  function resolveId(specifier, importer) {
    if (specifier === 'node:crypto' || specifier === 'node:util') return shims
    if (specifier.startsWith('node:'))
      throw new Error(`local play includes ${importer}, which imports ${specifier}`)
    return specifier.startsWith('../client/') ? { id: specifier.replace(/ts$/, 'js'), external: true } : null
  }

  const bundle = await rolldown({
    cwd: root,
    input: join(root, 'src/local/index.ts'),
    platform: 'browser',
    plugins: [{ name: 'local-play', resolveId }],
    makeAbsoluteExternalsRelative: false,
    transform: { inject: { Buffer: [shims, 'Buffer'] } },
  })
  await bundle.write({
    file: join(root, 'dist/local/index.js'),
    comments: { jsdoc: false },
    // Bundlers recognize a comment that starts with an exclamation mark as a legal notice.
    postBanner: ({ moduleIds }) => `/*!\n${licenseComment(moduleIds)}\n*/`,
  })
  await bundle.close()
}

/** Returns a comment with the license files of the packages that these modules belong to, if there are any. */
function licenseComment(modules) {
  const packages = new Set(modules.flatMap((path) => /^.*node_modules.(?:@[\w-]+.)?[\w.-]+/.exec(path) ?? []))
  if (packages.size === 0) return ''

  const notices = [...packages].flatMap((path) => {
    const { name, version } = JSON.parse(readFileSync(join(path, 'package.json'), 'utf8'))
    const files = readdirSync(path).filter((file) => /^(licen[cs]e|notice)/i.test(file))
    return [`${name} ${version}`, ...files.map((file) => readFileSync(join(path, file), 'utf8'))]
  })
  return notices.join('\n\n').replaceAll('\r', '').replaceAll(/^/gm, '// ')
}
