/** Words the warnings about the private files of packages. */
import path from 'node:path';
import { printable } from '../../../../text/problems.ts';
import { literal } from '../../../source/ignore-patterns.ts';
import type { FileOutcome } from './send-or-withhold.ts';

export interface ReportedFile {
  /** The directory that `name` is relative to. */
  readonly directory: string;
  /** Whether that directory is a package, whose `.skeinignore` applies. */
  readonly isPackage: boolean;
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
  'send-credential': {
    what: 'sends possible credentials that its code names, and every token can download them',
    advice: (lines) => `Use a secret instead, and add ${lines('')}`,
  },
  'send-private': {
    what: 'sends files that git ignores or that lie outside the checkout',
    advice: (lines) => `To choose, add ${lines('!')} (send) or the same without \`!\` (leave out)`,
  },
  'send-despite-rule': {
    what: 'sends excluded files, because its code imports them',
    advice: (lines) => `Remove the imports, or add ${lines('!')}`,
  },
};

/** Returns one warning for each directory and outcome, which names every file. */
export function fileWarnings(files: readonly ReportedFile[]): string[] {
  const groups = Map.groupBy(files, ({ directory, outcome }) => `${outcome} ${directory}`);
  return Array.from(groups.values(), (group) => {
    const { directory, isPackage, outcome } = group[0]!;
    const names = [...new Set(group.map(({ name }) => name))];
    const list = (format: (name: string) => string): string =>
      names.map((name) => `\`${printable(format(name))}\``).join(', ');
    const { what, advice } = WORDINGS[outcome];
    if (!isPackage) return `a package ${what}: ${list((name) => path.join(directory, name))}`;
    const lines = (prefix: string): string => list((name) => `${prefix}/${literal(name)}`);
    const file = printable(path.join(directory, '.skeinignore'));
    return `the package in ${printable(directory)} ${what}: ${list((name) => name)}. ${advice(lines)} to ${file}`;
  });
}
