/** Parses the Markdown pages into prose, fenced blocks and heading anchors. */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

export const repository = path.resolve(import.meta.dirname, '../../..');

/**
 * The pages whose example files refer to each other, and whose command output
 * test/pipeline/docs.test.ts compares.
 */
export const pipelinePages: readonly string[] = [
  ...globSync('docs/pipelines/*.md', { cwd: repository })
    .map((file) => file.replaceAll('\\', '/'))
    // test/docs/commands.test.ts runs the embedding example as a program.
    .filter((file) => file !== 'docs/pipelines/embedding.md')
    .toSorted(),
  'docs/start/first-ten-minutes.md',
  'docs/operations/planning.md',
];

export interface Block {
  readonly language: string;
  readonly text: string;
  readonly line: number;
}

/** A comment on a line of its own, such as `<!-- file: a.yaml -->`. */
export interface Directive {
  readonly name: string;
  readonly value: string;
  readonly line: number;
}

export interface Page {
  /** The path relative to the repository. */
  readonly file: string;
  /** The text without its fenced blocks. */
  readonly prose: string;
  readonly blocks: readonly Block[];
  readonly directives: readonly Directive[];
  /** The anchors of the headings, as GitHub generates them. */
  readonly anchors: ReadonlySet<string>;
}

const patterns = [
  '*.md',
  'docs/**/*.md',
  '{src,sim,bench,examples,deploy}/**/*.md',
  'test/**/README.md',
];

export const pages: readonly Page[] = patterns
  .flatMap((pattern) => globSync(pattern, { cwd: repository }))
  .map((file) => file.replaceAll('\\', '/'))
  .toSorted()
  .map(readPage);

/** The pages that explain tasks to users. guides.test.ts runs their examples. */
export const guides: readonly Page[] = pages.filter(({ file }) =>
  /^docs\/(?:start|guides|cluster|behaviour|troubleshooting)\b/.test(file),
);

function readPage(file: string): Page {
  const blocks: Block[] = [];
  const directives: Directive[] = [];
  const prose: string[] = [];
  let open:
    | { readonly language: string; readonly line: number; readonly lines: string[] }
    | undefined;
  for (const [index, line] of readFileSync(path.join(repository, file), 'utf8')
    .split('\n')
    .entries()) {
    const fence = /^\s*```(\S*)/.exec(line);
    const [, name, value = ''] = /^\s*<!-- ([a-z ]+)(?:: (.*))? -->$/.exec(line) ?? [];
    if (name !== undefined && open === undefined) directives.push({ name, value, line: index + 1 });
    else if (fence !== null && open === undefined)
      open = { language: fence[1] ?? '', line: index + 1, lines: [] };
    else if (fence !== null && open !== undefined) {
      blocks.push({ language: open.language, line: open.line, text: open.lines.join('\n') });
      open = undefined;
    } else if (open === undefined) prose.push(line);
    else open.lines.push(line);
  }
  const headings = prose
    .filter((line) => /^#+ /.test(line))
    .map((line) => line.replace(/^#+ /, ''));
  return {
    file,
    prose: prose.join('\n'),
    blocks,
    directives,
    anchors: new Set(headings.map(anchorOf)),
  };
}

function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .trim()
    .replaceAll(' ', '-');
}

export interface ShellCommand {
  readonly page: string;
  readonly line: number;
  /** The command on one line, without its comment. */
  readonly text: string;
}

/** Returns the commands of a page's `sh` blocks. A trailing backslash continues a line. */
export function commandsOf({ file, blocks }: Page): ShellCommand[] {
  return blocks
    .filter(({ language }) => language === 'sh')
    .flatMap(({ text, line }) =>
      text
        .replaceAll(/\\\n\s*/g, ' ')
        .split('\n')
        .map((command) => ({ page: file, line, text: command.replace(/\s+#\s.*$/, '').trim() }))
        .filter((command) => command.text !== '' && !command.text.startsWith('#')),
    );
}
