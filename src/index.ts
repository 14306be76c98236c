// The public API of the `gamemesh` package. See docs/build/hooks.md.
export * from './backend/index.ts'
export { serve, type ServeOptions } from './cli/serve.ts'
