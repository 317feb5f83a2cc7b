/** Collects the examples and the manual's pipelines from the tree of a release. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { totalmem } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { INPUT_FILES, PAGE_FILES, PARAMS, RECEIVER_URL } from './surroundings.ts';

/** A pipeline with everything that is needed to run it. */
export interface Sample {
  /** Where the pipeline is in the release, such as `docs/pipelines.md hello.yaml`. */
  readonly name: string;
  /** The pipeline file, which is one of `files`. */
  readonly entry: string;
  readonly files: Readonly<Record<string, string>>;
  /** Parameters as `name=value`. */
  readonly params: readonly string[];
}

interface Block {
  readonly page: string;
  readonly line: number;
  /** The file name in the block's first comment, if it has one. */
  readonly file: string | undefined;
  readonly text: string;
}

const OBSTACLES: readonly (readonly [RegExp, string])[] = [
  [/^\s+container:/m, 'needs a container engine and a registry'],
  [/^\s+worker:/m, 'needs an HTTP worker'],
  [/^\s+packages:/m, 'needs a package registry'],
  [/^source: \{ git:/m, 'needs a remote repository'],
  [/share:nas\//, 'needs the share nas'],
  [/createNode\(/, 'is a program'],
  [/\bpnpm\b/, 'needs pnpm and a workspace'],
  [
    /\bnotes\.txt\b.*\n.*archive\.yaml|archive\.yaml.*\bnotes\.txt\b/,
    'needs files that the page does not show',
  ],
  [/^export default definePipeline\(\{\n {2}params: \{ target/m, 'has no file name'],
];

export function allSamplesOf(tree: string): Sample[] {
  return [...examplesOf(tree), ...manualOf(tree)];
}

/** Returns the pipelines that can run, and describes those that cannot. */
export function samplesOf(tree: string): { samples: Sample[]; leftOut: string[] } {
  const samples: Sample[] = [];
  const all = allSamplesOf(tree);
  const leftOut = globSync('examples/*', { cwd: tree })
    .filter((example) => !all.some(({ name }) => name.startsWith(`${example}/`)))
    .map((example) => `${example} has no pipeline file`);
  for (const sample of all) {
    const obstacle = obstacleOf(sample.files[sample.entry]!);
    if (obstacle === undefined) samples.push(sample);
    else leftOut.push(`${sample.name} ${obstacle}`);
  }
  return { samples, leftOut };
}

function obstacleOf(text: string): string | undefined {
  return OBSTACLES.find(([pattern]) => pattern.test(text))?.[1];
}

/** Whether this host has the memory that the pipeline requires. */
export function fitsHost({ files, entry }: Sample): boolean {
  const gibibytes = Number(/memory: (\d+)GiB/.exec(files[entry]!)?.[1] ?? 0);
  const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  return gibibytes * 2 ** 30 <= memory * 0.75;
}

function examplesOf(tree: string): Sample[] {
  return globSync('examples/*/pipeline.{yaml,ts}', { cwd: tree })
    .toSorted()
    .map((name) => {
      const cwd = join(tree, dirname(name));
      const files = globSync('**/*', { cwd })
        .toSorted()
        .filter((file) => statSync(join(cwd, file)).isFile())
        .map((file) => [file, readFileSync(join(cwd, file), 'utf8')] as const);
      const params = PARAMS[dirname(name)] ?? [];
      return { name, entry: basename(name), files: Object.fromEntries(files), params };
    });
}

function manualOf(tree: string): Sample[] {
  const blocks = globSync(['README.md', 'docs/**/*.md'], { cwd: tree })
    .toSorted()
    .flatMap((page) => blocksOf(page, readFileSync(join(tree, page), 'utf8')));
  return blocks
    .filter(({ text }) => /^modules:|definePipeline\(/m.test(text))
    .map(({ page, line, file, text }) => {
      const entry = file ?? 'pipeline.yaml';
      const files = { ...INPUT_FILES, ...PAGE_FILES[page] };
      // Of two files with the same name, that of the pipeline's own page is the right one.
      for (const other of [...blocks, ...blocks.filter((one) => one.page === page)])
        if (other.file !== undefined && text.includes(other.file)) files[other.file] = other.text;
      files[entry] = adapted(text);
      // A guide may show several versions of one file.
      const isRepeated = blocks.some(
        (one) => one.page === page && one.file === file && one.line < line,
      );
      const name = file === undefined || isRepeated ? `${page}:${line}` : `${page} ${file}`;
      return { name, entry, files, params: PARAMS[entry] ?? [] };
    })
    .map(withoutUnknownParams);
}

/** Points URLs at the sandbox, and fictional scripts, which no module receives, at stand-ins. */
function adapted(text: string): string {
  const local = text.replaceAll(/https:\/\/[\w.]+/g, RECEIVER_URL);
  return /\bsource:/.test(text) ? local : local.replaceAll(/\.\/(\w+)\.sh\b/g, '$1');
}

/** Pipelines of the same name have other parameters in other releases. */
function withoutUnknownParams(sample: Sample): Sample {
  const text = sample.files[sample.entry]!;
  const params = sample.params.filter((param) =>
    new RegExp(` ${param.split('=')[0]!}:(?: \\{|\\n)`).test(text),
  );
  return { ...sample, params };
}

function blocksOf(page: string, markdown: string): Block[] {
  return Array.from(markdown.matchAll(/^```\w+\n([^]*?)^```$/gm), ({ 1: text = '', index }) => ({
    page,
    line: markdown.slice(0, index).split('\n').length,
    file: /^(?:#|\/\/) ([\w-]+\.\w+)\n/.exec(text)?.[1],
    text,
  }));
}
