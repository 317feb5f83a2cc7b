/** The files, programs and parameters that the released pipelines assume but do not include. */

/** Replaces every URL in the manual. The sandbox has a network of its own, so the port is free. */
export const RECEIVER_URL = 'http://127.0.0.1:8099';

export const SECRETS: Readonly<Record<string, string>> = {
  CHAT_HOOK: `${RECEIVER_URL}/chat`,
  DEPLOY_TOKEN: 'deploy-token',
  NPM_TOKEN: 'npm-token',
};

/** The files beside each pipeline of the manual. `lint.sh` lists them, so a new one changes stored results. */
export const INPUT_FILES: Readonly<Record<string, string>> = {
  'data/sizes.txt': '1\n20\n300\n',
  'greet.sh': 'echo "Hello, $WHO"\n',
  'lint.sh': '#!/bin/sh\nfind . -type f | sort\n',
  Makefile: 'all:\n\tmkdir -p build && cp text.txt build/app\ntest:\n\ttest -s text.txt\n',
  'sizes.env': 'UNIT=kB\n',
  'text.txt': 'the quick fox and the lazy dog\n',
  'web/package.json': '{}\n',
};

/** The files that a page creates with shell commands, or that its pipelines use indirectly. */
export const PAGE_FILES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'docs/cluster/docker.md': { 'names.txt': 'Carla\nAnna\nBen\n' },
  'docs/guides/caching.md': { 'deps.lock': 'left-pad 1.3\n' },
  'docs/guides/files-and-values.md': { 'count.sh': 'tr " " "\\n" < "$1" | sort -u\n' },
  'docs/guides/python.md': {
    'primes.py':
      'def count_primes(limit):\n    return sum(all(n % d for d in range(2, n)) for n in range(2, limit))\n',
  },
};

/** The directory of the share `lab`. */
export const SHARE = '/tmp/lab';

/** The files in `SHARE`. */
export const SHARED_FILES: Readonly<Record<string, string>> = {
  '.skein-share': '',
  'reads/007.fq': 'ACGT\nTTGA\n',
  'reads/sept2.fq': 'GGCC\n',
  'ref/hg38.fa': '>chr1\n',
  'sheet.csv': 'sample,reads,depth\n007,reads/007.fq,30\nSEPT2,reads/sept2.fq,2.5\n',
};

/** Required parameters, and those that keep an example small. run-samples.ts makes the files in /tmp. */
export const PARAMS: Readonly<Record<string, readonly string[]>> = {
  'examples/audit': ['folder=/tmp/packages'],
  'examples/primes': ['limit=10000'],
  'examples/train': ['samples=200', 'shards=2', 'rounds=2'],
  'examples/transcode': ['src=/tmp/videos/day/clip.mov', 'part=1'],
  'examples/video-tree': ['videos=/tmp/videos'],
  'archive.yaml': ['files=data'],
  'count.yaml': ['text=text.txt'],
  'depths.yaml': [`samples=${SHARE}/sheet.csv`],
  'files.yaml': ['texts=data'],
  'functions.yaml': ['text=text.txt'],
  'greet.yaml': ['who=Ada', 'event=text.txt'],
  'join-lanes.yaml': [`lanes=${SHARE}/sheet.csv`],
  'release-branch.yaml': ['main=main'],
  'report.yaml': ['text=text.txt'],
  'sample-lines.yaml': [`samples=${SHARE}/sheet.csv`],
  'sample-stages.yaml': [`samples=${SHARE}/sheet.csv`],
  'samples.yaml': [`sheet=${SHARE}/sheet.csv`],
  'transcode.yaml': ['src=/tmp/videos/day/clip.mov'],
  'tree.yaml': ['videos=/tmp/videos'],
  'word-count.yaml': ['text=text.txt'],
  'words.yaml': ['text=text.txt'],
};

const ECHO = 'echo "${0##*/}" "$@"';
const REAL = 'exec "/usr/bin/${0##*/}" "$@"';
const FICTIONAL =
  'backup clean copy cut-film download encode fetch join load merge print publish render report scan unlock upload work';

/**
 * Shell scripts that come first on the node's PATH. They print their arguments instead of programs
 * that are fictional, use the network, take long or report on the host.
 */
export const STAND_INS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(`${FICTIONAL} df java npx torchrun`.split(' ').map((name) => [name, ECHO])),
  // The arguments of these are paths that differ between runs.
  samtools: 'cat "$2"',
  align: 'cat "$@"',
  trim: 'cat "$@"',
  // Warnings depend on the compiler's version.
  cc: `${REAL} 2> /dev/null`,
  gcc: `${REAL} 2> /dev/null`,
  npm: `${ECHO}; if [ "$*" = 'run build' ]; then mkdir dist; cp package.json dist; fi`,
  git: `[ "$1" = clone ] || ${REAL}; ${ECHO}`,
  sleep: `[ "$1" = 3600 ] || ${REAL}`,
  make: `if [ -e Makefile ] || [ "$1" = --version ]; then ${REAL}; fi; ${ECHO}`,
  python3: `case "$*" in --version) echo Python 3.13.0;; fit.py | train.py | '-m trainer') ${ECHO};; *) ${REAL};; esac`,
  // The first manual splits a file that no module has made, and has a fictional `split` too.
  // Where `-n` cuts a file depends on the version of coreutils.
  split: `[ $# = 0 ] && exit; [ -e words.txt ] || seq 1000 > words.txt
if [ "$1" = -n ]; then shift 2; set -- -l 250 "$@"; fi; ${REAL}`,
  // The real log has timings and addresses, and the real probe times out on a busy host.
  ffmpeg: `case "$1" in *-version) echo ffmpeg version 5.1;; *) ${REAL} 2> /dev/null;; esac`,
  // The sections of the JSON depend on the version.
  ffprobe: `case "$*" in *'-of json'*) ${ECHO};; *) ${REAL};; esac`,
};
