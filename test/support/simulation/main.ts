import {
  type Command,
  count,
  flagLines,
  isHelpRequested,
  readCommandLine,
  UsageError,
} from '#src/cli/flags.ts'
import { CHECK_FLAGS, checkOptions } from '#src/cli/sim/check-options.ts'
import { seedFlags, seedRange } from '#src/cli/sim/flags.ts'
import { JSON_FLAG } from '#src/cli/sim/output.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE } from '#src/cli/terminal.ts'
import { checkExamples, examplesTable, isAsExpected } from '../maelstrom/checkers/examples.ts'
import { checkFleet } from './fleet-command.ts'
import { checkLiveness } from './liveness-command.ts'
import { findPlantedBugs } from './planted-command.ts'

/** The search for a planted bug gives up after this many seeds. */
const PLANTED_SEARCH_SEEDS = 500

const SECONDS_FLAG = {
  seconds: { ...count('how long faults are injected per seed, in virtual time', 1, 3_600), default: '20' },
}
const FLEET = {
  name: 'fleet',
  description: "Checks the whole backend's invariants under random faults.",
  rejectsRepeats: true,
  flags: { ...CHECK_FLAGS, ...SECONDS_FLAG },
} satisfies Command
const LIVENESS = {
  name: 'liveness',
  description: 'Checks that players keep playing while some servers have faults that never end.',
  rejectsRepeats: true,
  flags: {
    ...CHECK_FLAGS,
    fault: {
      description: 'inject only the faults whose name contains this string',
      parse: String,
      placeholder: 'STRING',
    },
  },
} satisfies Command
const PLANTED = {
  name: 'planted',
  description: 'Verifies that the simulations of the backend and the mesh detect deliberately planted bugs.',
  rejectsRepeats: true,
  flags: {
    name: {
      description: 'search only for the bugs whose name contains this string',
      parse: String,
      placeholder: 'STRING',
    },
    ...seedFlags(PLANTED_SEARCH_SEEDS),
    ...SECONDS_FLAG,
    ...JSON_FLAG,
  },
} satisfies Command

const HELP = `npm run test:simulation -- [flags]
${FLEET.description}

${flagLines(FLEET.flags)}

npm run test:simulation -- liveness [flags]
${LIVENESS.description}

${flagLines(LIVENESS.flags)}

npm run test:simulation -- planted [flags]
${PLANTED.description}

${flagLines(PLANTED.flags)}

npm run test:simulation -- checkers
Runs the checkers of the Gossip Glomers challenges on valid and invalid example histories.`

async function run(argv: readonly string[]): Promise<number> {
  if (isHelpRequested(argv)) {
    console.log(HELP)
    return EXIT_OK
  }
  if (argv[0] === 'checkers') {
    const examples = checkExamples()
    process.stdout.write(examplesTable(examples))
    return examples.every(isAsExpected) ? EXIT_OK : EXIT_FAILED
  }
  if (argv[0] === 'liveness') {
    const { flags } = readCommandLine(LIVENESS, argv.slice(1))
    return checkLiveness({ ...checkOptions(flags), fault: flags.fault })
  }
  if (argv[0] === 'planted') {
    const { flags } = readCommandLine(PLANTED, argv.slice(1))
    return findPlantedBugs({ ...flags, ...seedRange(flags, PLANTED_SEARCH_SEEDS) })
  }
  const { flags } = readCommandLine(FLEET, argv)
  return checkFleet({ ...checkOptions(flags), seconds: flags.seconds })
}

process.exitCode = await run(process.argv.slice(2)).catch((error: unknown) => {
  if (!(error instanceof UsageError)) throw error
  console.error(`${error.message}; "npm run test:simulation -- --help" lists the flags`)
  return EXIT_USAGE
})
