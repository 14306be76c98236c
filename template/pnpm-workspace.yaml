# These packages include their binaries, so they need no install scripts. Without this file, `pnpm install` fails.
allowBuilds:
  lmdb: false
  msgpackr-extract: false
