/** The files of a project whose `lib/card.ts` uses syntax and imports that the bundler accepts, but Node does not. */
export const BUNDLER_ONLY_FILES = {
  'tsconfig.json': JSON.stringify({ compilerOptions: { paths: { '@/*': ['./lib/*'] } } }),
  'lib/card.ts': `import { Label, Suit } from '@/suits'
    import name from '@/name.txt?raw'
    import deck from './deck.json'
    import { Rank } from './rank.js'
    export const card: Label = [name, new Rank(12).value, Suit[Suit.Hearts], deck.size].join(' ')`,
  'lib/suits/index.ts': 'export enum Suit { Hearts }\nexport type Label = string',
  'lib/rank.ts': 'export class Rank { constructor(readonly value: number) {} }',
  'lib/deck.json': '{ "size": 52 }',
  'lib/name.txt': 'queen',
}

/** The value of that module's `card` export. */
export const BUNDLER_ONLY_OUTPUT = 'queen 12 Hearts 52'
