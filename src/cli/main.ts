#!/usr/bin/env node
import { runCli } from './run-cli.ts'
import { runMain } from './run-main.ts'

await runMain(() => runCli(process.argv.slice(2)))
