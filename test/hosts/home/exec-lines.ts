/** One-liners that exec.e2e.ts runs with GNU parallel and with `skein exec`. */

export interface Line {
  /** Shell code that changes `FILES`. */
  readonly setup?: string;
  /** The command that prints the items, or '' for none. By default, it is `ls *.txt`. */
  readonly list?: string;
  readonly options?: string;
  /** The command as typed after `--`. If it is quoted as a whole, it gets `--shell`. */
  readonly command: string;
  /** What follows `parallel`, if it is not the same command. */
  readonly parallel?: string;
  /** What Skein must say. Without it, Skein must say nothing. */
  readonly says?: RegExp;
  /** Set if Skein can only guess what the command does, and so must not offer another line. */
  readonly isGuess?: true;
  /**
   * What removes the difference. Without it, there must be none.
   * - `advised`: the line that Skein prints.
   * - `instead`: a line that follows advice in words.
   * - `afterwards`: a command that follows such advice after the batch.
   */
  readonly remedy?:
    | 'advised'
    | { readonly instead: Partial<Line> }
    | { readonly afterwards: string };
}

/** Every line starts with these files. `/tmp/results` is on each host, and `$NAS` is shared. */
export const FILES = String.raw`
mkdir -p out empty albums/one/scans 'albums/two b' ../dest ../Documents
printf 'pear\napple\n' > a.txt; printf 'fig\napple\nfig\n' > 'b c.txt'
echo apple > words; echo fig > ../words; echo old > out/old
echo film > m.mp4; echo other > 'n [1].mp4'; echo third > o.mp4
echo subtitles > 'n [1].srt'; echo more > o.srt; echo english > 'n [1].en.vtt'
echo 1 > albums/one/1.wav; echo 2 > albums/one/2.wav; echo 3 > 'albums/two b/3.wav'
echo cover > albums/one/cover.jpg
printf '#!/bin/sh\nwc -l "$1"\n' > helper.sh; chmod +x helper.sh
echo text > $NAS/x.md; echo words > $NAS/y.md; chmod 666 $NAS/*.md`;

/** A program that is installed on every host but mini. */
export const RARE_PROGRAM = 'count-lines';

const FILMS = 'ls *.mp4';
const ALBUMS = 'ls -d albums/*';
const TRACKS = 'ls albums/*/*.wav';
const NOTES = `echo 'share:nas/*.md'`;
const SUBTITLE = `'if [ -f {.}.srt ]; then cat {} {.}.srt; else cat {}; fi > {.}.mkv'`;
const AWKWARD = `for n in "it's" '$(id)' 'é *' '"q"' 'x;y'; do echo "$n" > "$n.odd"; done`;

const unsent = { says: /here but (?:is|are) not sent/, remedy: 'advised' } as const;
const absolute = {
  says: /is an absolute path|No node for the command shares/,
  remedy: 'advised',
} as const;
const removed = { says: /removed .* on the node/, remedy: { afterwards: 'rm *.txt' } };

/** A path that the program takes as data. It exists here, so Skein cannot rule out that it is opened. */
const data = { says: /if the command (?:opens|writes to) /, isGuess: true } as const;

/** A file that the program may or may not open. The warning names the option that sends it. */
function perhapsUnsent(input: string) {
  return {
    says: unsent.says,
    isGuess: true,
    remedy: { instead: { options: `--in ${input}` } },
  } as const;
}

export const LINES: Readonly<Record<string, Line>> = {
  'plain: output in order': { command: 'wc -l {}' },
  'plain: a result beside its input': { command: 'gzip -kn {}' },
  'plain: a pipe and a redirection': { command: `'sort {} | uniq -c > {.}.count'` },
  'plain: every placeholder': { list: TRACKS, command: 'echo {} {.} {/} {//} {/.} {#}' },
  'plain: values': { list: 'seq 3', command: `expr {} '*' 10` },
  'plain: awkward names': { setup: AWKWARD, list: 'ls *.odd', command: `'cat {} > {.}.copy'` },
  'plain: NUL bytes between items': {
    list: `find . -name '*.wav' -print0 | sort -z`,
    options: '-0',
    command: 'cksum',
    parallel: '-0 cksum',
  },
  'plain: an item above the directory': { list: 'ls ../words', command: 'cp {} {}.bak' },
  'plain: a symlink as the result': { command: 'ln -s {} {.}.link' },
  'plain: several results': { command: 'split -l 1 {} {.}.part-' },
  'plain: a regular expression with slashes': { command: `sed -e /fig/d -e 's/apple/out/' {}` },
  'plain: text that names a file': { command: 'echo words out {}' },
  'plain: an empty list': { list: 'true', command: 'rm {}', says: /no items/ },
  'failure: one item': { command: 'grep pear {}', says: /1 of 2 items failed/ },
  'failure: the first exit code': { list: 'seq 3 4', command: `'exit {}'`, says: /2 of 2 items/ },
  'failure: partial results': {
    command: `'grep pear {} > {.}.hits'`,
    says: /incomplete or misplaced went to skein-/,
    remedy: { afterwards: 'mv skein-*/2/* . && rm -r skein-*' },
  },

  'results: in a directory': { command: 'cp {} out/{.}.bak' },
  'results: a directory as the last argument': { command: 'cp {} out' },
  'results: a directory in an option': { command: 'cp --target-directory=empty {}' },
  'results: a directory above': { command: 'cp {} ../dest/' },
  'results: a new directory for each item': {
    list: TRACKS,
    command: `'mkdir -p out/{//} && cp {} out/{}'`,
  },
  'results: an existing directory for each item': {
    setup: `mkdir -p out/albums/one 'out/albums/two b'`,
    list: TRACKS,
    command: 'cp {} out/{}',
    ...unsent,
  },
  'results: a directory beside each item': {
    list: 'ls albums/one/*.wav',
    command: 'cp {} {//}/scans/{/}',
    ...unsent,
  },
  'results: an unpacked archive': {
    setup: 'tar --sort=name --mtime=2020-01-01 -cf t.tar *.txt',
    list: 'ls *.tar',
    command: 'tar xf {} -C out',
  },
  'results: empty directories': {
    command: 'mkdir {.}',
    says: /empty directories .*: mkdir -p a\n/,
    remedy: { afterwards: `mkdir -p a 'b c'` },
  },
  'results: an empty directory in an archive': {
    setup: 'tar --sort=name --mtime=2020-01-01 -cf t.tar albums',
    list: 'ls *.tar',
    command: 'tar xf {} -C out',
    says: /empty directories .*: mkdir -p out\/albums\/one\/scans\n/,
    remedy: { afterwards: 'mkdir -p out/albums/one/scans' },
  },
  'results: an earlier result': {
    setup: 'echo old > a.sorted',
    command: `'sort {} > {.}.sorted'`,
    says: /a\.sorted\.~1~/,
    remedy: { afterwards: 'rm a.sorted.~1~' },
  },
  'results: one file for all items': {
    command: `'wc -l {} >> words'`,
    says: /cannot append to your words/,
    remedy: 'advised',
  },

  'unsent: subtitles': { list: FILMS, command: SUBTITLE, ...unsent },
  'unsent: a script': { command: './helper.sh {}', ...unsent },
  'unsent: a file in an option': { command: 'grep --file=words {}', ...unsent },
  'unsent: a file whose name is printed': { command: 'wc -l {} words', ...perhapsUnsent('words') },
  'unsent: a file in code': {
    command: `awk 'BEGIN { getline s < "o.srt" } { print s, $0 }' {}`,
    ...perhapsUnsent('o.srt'),
  },
  'unsent: a redirected input': { command: `'cat {} - < ../words'`, ...unsent },
  'unsent: finished work': {
    setup: 'echo done > a.up',
    command: `'[ -e {.}.up ] || tr a-z A-Z < {} > {.}.up'`,
    ...unsent,
  },
  'unsent: a result that must not be replaced': {
    setup: 'echo done > out/a.txt',
    command: 'cp -n {} out/{}',
    ...unsent,
  },
  'unsent: a copy in a directory': {
    setup: 'echo done > out/a.txt',
    command: 'cp -n {} out/',
    ...unsent,
  },
  'unsent: a log for each item': {
    setup: 'echo first > a.log',
    command: `'wc -l {} >> {.}.log'`,
    ...unsent,
  },
  'unsent: names without their directory': {
    list: `ls 'albums/two b'`,
    command: `cat 'albums/two b'/{}`,
    ...unsent,
  },
  'unsent: a wildcard': { command: `'cat {} *.srt | wc -l'`, ...unsent },
  'unsent: a wildcard for each item': {
    list: FILMS,
    command: `'echo {.}.*'`,
    ...perhapsUnsent(`'{.}.*'`),
  },
  'unsent: a file after cd': {
    list: 'ls albums/one/*.wav',
    command: `'cd {//} && cat {/} cover.jpg'`,
    ...unsent,
  },
  'unsent: the current directory': {
    list: 'echo srt',
    command: `'ls | grep {}'`,
    ...perhapsUnsent('.'),
  },
  'unsent: two kinds of file': { list: 'ls o.mp4', command: 'cat {} {.}.srt words', ...unsent },
  'unsent: an environment variable': {
    setup: 'export QUALITY=8',
    command: `'echo {} $QUALITY'`,
    says: /reads your \$QUALITY/,
    remedy: { instead: { options: '--env QUALITY' } },
  },

  'in: a pattern': { list: FILMS, options: `--in '*.srt'`, command: SUBTITLE },
  'in: a changed file of one item': {
    list: 'ls o.mp4',
    options: '--in {.}.srt',
    command: `'cat {} >> {.}.srt'`,
  },
  'in: a file for all items and for one': {
    list: FILMS,
    options: '--in o.srt --in o.mp4 --in {.}.*',
    command: SUBTITLE,
  },
  'in: an empty directory': { options: '--in empty', command: 'ls empty {}' },
  'in: a local file for an item on a share': {
    setup: 'echo 1 > x.tag; echo 2 > y.tag',
    list: NOTES,
    options: '--in {/.}.tag',
    command: 'cat {} {/.}.tag',
    parallel: 'cat {} {/.}.tag ::: $NAS/*.md',
  },
  'directory: listed': {
    setup: 'ln -s 1.wav albums/one/best; ln -s scans albums/one/art; chmod 750 albums/one',
    list: ALBUMS,
    command: `'find {} -printf "%p %y %m\\n" | sort'`,
  },
  'directory: archived': {
    list: ALBUMS,
    command: 'tar --sort=name --mtime=@0 --owner=0 --group=0 -cf {}.tar {}',
  },
  'directory: with a final slash': { list: 'ls -d albums/*/', command: `'cat {}*.wav > {}all'` },
  'directory: with a final slash, and in --in': {
    list: 'ls -d albums/*/',
    options: '--in albums',
    command: 'echo {}',
  },
  'directory: edited inside': { list: ALBUMS, command: `'cd {} && sed -i s/^/x/ *.wav'` },
  'directory: among files and values': {
    list: `printf '%s\\n' empty a.txt nothing ../dest`,
    command: `'if [ -d {} ]; then touch {}/seen; else echo {#} {}; fi'`,
  },

  'absolute: a result in an option': { command: 'sort {} -o /tmp/results/sorted-{}', ...absolute },
  'absolute: the last argument': { command: 'uniq {} /tmp/results/{}', ...absolute },
  'absolute: a directory': { command: 'cp {} ~/case/Documents', ...absolute },
  'absolute: the home directory in a script': {
    command: `'sort {} > ~/case/Documents/{}; cp {} "$HOME"/case/dest/'`,
    ...absolute,
  },
  'absolute: a new directory': {
    command: `'mkdir -p /tmp/results/new && cp {} /tmp/results/new/'`,
    ...absolute,
  },
  'absolute: an input': { command: 'grep -f "$PWD/words" {}', ...absolute },
  'absolute: a wildcard': { command: `'cat {} "$HOME"/case/work/out/*'`, ...absolute },
  'absolute: a common mount': { command: 'cp {} $NAS/' },
  'absolute: a scratch file': {
    command: `'sort {} > /tmp/{#}.tmp 2> /dev/null && mv /tmp/{#}.tmp {.}.sorted'`,
  },
  'absolute: items': { list: 'ls "$PWD"/*.txt', command: 'cp {} {.}.bak' },
  'absolute: items in the output': {
    list: 'ls $NAS/*.md',
    command: 'cksum {}',
    says: /got relative paths.*--values/,
    remedy: { instead: { options: '--values' } },
  },

  'data: a script of sed': { command: 'sed -i "s|apple|$HOME/case/dest|" {}', ...data },
  'data: a pattern of grep': {
    setup: 'for f in *.txt; do echo "$HOME/case/dest" >> "$f"; done',
    command: 'grep -c "$HOME/case/dest" {}',
    ...data,
  },
  'data: a filter of jq': { command: String.raw`jq -R "\"$HOME/case/dest/\" + ." {}`, ...data },
  'data: a script of perl': { command: 'perl -pi -e "s|apple|$HOME/case/dest|" {}', ...data },
  'data: --prefix': {
    setup: `printf '#!/bin/sh\necho "$2" > "$3.conf"\n' > configure; chmod +x configure`,
    options: '--in configure',
    command: './configure --prefix /tmp/results/app {}',
    ...data,
  },
  'data: text behind a wrapper': { command: 'stdbuf -oL echo ~/case/dest {}' },
  'data: text beside a result at the same path': {
    command: `'echo /tmp/results/{} > /tmp/results/{}'`,
    ...absolute,
  },

  'edit: a private file is replaced': {
    setup: 'umask 077; chmod 600 *.txt',
    command: `'sort {} > {#}.tmp && mv {#}.tmp {}'`,
  },
  'edit: a replaced file gets a wider mode': {
    command: `'sort {} > {#}.tmp && mv {#}.tmp {} && chmod g+w {}'`,
  },
  'edit: in place': { setup: 'chmod 660 a.txt', command: 'sed -i s/apple/plum/ {}' },
  'edit: only the mode': { command: 'chmod 600 {}' },
  'edit: gzip removes its input': { command: 'gzip -n {}', ...removed },
  'edit: renamed': { command: 'mv {} {.}.text', ...removed },
  'edit: removed from a directory': {
    list: ALBUMS,
    command: `find {} -name '*.jpg' -delete`,
    says: removed.says,
    remedy: { afterwards: 'rm albums/one/cover.jpg' },
  },
  'share: edited in place': {
    list: NOTES,
    command: 'sed -i s/^/x/ {}',
    parallel: 'sed -i s/^/x/ ::: $NAS/*.md',
  },
  'share: removed': { list: NOTES, command: 'gzip -n {}', parallel: 'gzip -n ::: $NAS/*.md' },
  'program: missing on one node': {
    list: 'ls *.txt *.mp4 *.srt',
    command: `${RARE_PROGRAM} {}`,
    says: /not installed on mini/,
  },
  'program: missing everywhere': { command: 'no-such-program {}', says: /no-such-program/ },
  'node: a short name': { options: '--node tower', command: 'cat {}' },

  'form: a list after :::': { list: '', command: 'wc -c {} ::: *.txt' },
  'form: no {}': { command: 'gzip -9kn', says: /has no \{\}/, remedy: 'advised' },
  'form: no {} before :::': {
    list: '',
    command: 'gzip -kn ::: *.txt',
    says: /::: as text/,
    remedy: 'advised',
  },
  'form: ::: with an empty pipe': {
    list: 'true',
    command: 'gzip -kn {} ::: *.txt',
  },
  'form: a file of items after ::::': {
    setup: 'ls *.txt > list',
    list: '',
    command: 'wc -l :::: list',
    says: /:::: as text/,
    remedy: 'advised',
  },
  'form: a script without --shell': {
    command: '"sort {} | uniq"',
    parallel: '"sort {} | uniq"',
    says: /add --shell/,
    remedy: { instead: { options: '--shell' } },
  },
  'form: a numbered placeholder': {
    command: 'echo {} {1}',
    says: /\{1\} is a placeholder of GNU parallel/,
    remedy: { instead: { command: 'echo {} {}' } },
  },
};
