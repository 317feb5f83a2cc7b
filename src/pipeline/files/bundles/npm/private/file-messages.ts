/** Words the warnings and refusals about the private files of packages. */
import path from 'node:path';
import { SkeinError } from '../../../../../errors.ts';
import { printable } from '../../../../text/problems.ts';
import { literal } from '../../../source/ignore-patterns.ts';
import type { FileOutcome } from './send-or-withhold.ts';

export interface ReportedFile {
  /** The directory that `name` is relative to, and whose `.skeinignore` applies. */
  readonly directory: string;
  readonly name: string;
  readonly outcome: Exclude<FileOutcome, 'send' | 'omit'>;
}

interface Wording {
  readonly what: string;
  /** @param lines Lists the files' lines for `.skeinignore`, with this prefix. */
  readonly advice: (lines: (prefix: string) => string) => string;
}

const WORDINGS: Readonly<Record<ReportedFile['outcome'], Wording>> = {
  withhold: {
    what: 'leaves out possible credentials',
    advice: (lines) => `To send them, add ${lines('!')}`,
  },
  undecided: {
    what: 'names files that git ignores or that lie outside the checkout, and every token could download them',
    advice: (lines) => `To choose, add ${lines('!')} (send) or the same without \`!\` (leave out)`,
  },
  contradicted: {
    what: 'imports private files that are excluded',
    advice: (lines) => `Remove the imports, or add ${lines('!')}`,
  },
  'send-despite-rule': {
    what: 'sends excluded files, because its code imports them',
    advice: (lines) => `Remove the imports, or add ${lines('!')}`,
  },
};

/** The upload is refused until `.skeinignore` decides about some files. */
export class PrivateFilesError extends SkeinError {
  constructor(files: readonly ReportedFile[]) {
    super('BUNDLE_FAILED', fileMessages(files).join('\n'));
  }
}

/** Returns one message for each directory and outcome, which names every file. */
export function fileMessages(files: readonly ReportedFile[]): string[] {
  const groups = Map.groupBy(files, ({ directory, outcome }) => `${outcome} ${directory}`);
  return Array.from(groups.values(), (group) => {
    const { directory, outcome } = group[0]!;
    const names = [...new Set(group.map(({ name }) => name))];
    const list = (format: (name: string) => string): string =>
      names.map((name) => `\`${printable(format(name))}\``).join(', ');
    const { what, advice } = WORDINGS[outcome];
    const lines = (prefix: string): string => list((name) => `${prefix}/${literal(name)}`);
    const file = printable(path.join(directory, '.skeinignore'));
    return `the package in ${printable(directory)} ${what}: ${list((name) => name)}. ${advice(lines)} to ${file}`;
  });
}
