/** The files of a project whose `lib/card.ts` uses syntax and imports that the bundler accepts, but Node does not. */
export const BUNDLER_ONLY_FILES = {
  'tsconfig.json': JSON.stringify({ compilerOptions: { paths: { '@/*': ['./lib/*'] } } }),
  'lib/card.ts': `import { Label, Suit } from '@/suits'
    import name from '@/name.md?raw'
    import color from './color.txt'
    import { back } from 'backs'
    import deck from './deck.json'
    import { Rank } from './rank.js'
    export const card: Label = [back, color, name, new Rank(12).value, Suit[Suit.Hearts], deck.size].join(' ')`,
  'lib/suits/index.ts': 'export enum Suit { Hearts }\nexport type Label = string',
  'lib/rank.ts': 'export class Rank { constructor(readonly value: number) {} }',
  'lib/deck.json': '{ "size": 52 }',
  'lib/name.md': 'queen',
  'lib/color.txt': 'red',
  'node_modules/backs/package.json': '{ "module": "backs.tsx" }',
  'node_modules/backs/backs.tsx': `export const back: string = 'plain'`,
}

/** The value of that module's `card` export. */
export const BUNDLER_ONLY_OUTPUT = 'plain red queen 12 Hearts 52'
