import { maelstrom } from '../../../../src/cli/glomers/maelstrom.ts'

process.exitCode = await maelstrom(process.argv.slice(2))
