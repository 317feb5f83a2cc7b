/**
 * Tells whether two pipeline files belong to one project, in whichever checkout and on whichever
 * host. A project has a *mark* of each kind that applies to it, which is the kind and a digest.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { tryOr } from '../../../errors.ts';
import { localDetails } from '../../../pipeline/git/details.ts';
import { checkoutOf, realOf, runGit } from '../../../pipeline/git/run-git.ts';
import type { TriggerJson } from '../http/trigger-views.ts';

/** The first group of which both projects have a kind decides. One equal mark in it is enough. */
const KINDS = [['origin', 'history'], ['package'], ['directory']] as const;
const DIGEST_LENGTH = 16;

/** Returns the marks of a file's project. The project of a script is its package, if it has one. */
export async function projectOf(file: string): Promise<string[]> {
  const own = realOf(dirname(file)) ?? dirname(file);
  const checkout = checkoutOf(own);
  const pack = /\.[cm]?[jt]sx?$/.test(file) ? packageOf(own, checkout) : undefined;
  const directory = pack?.directory ?? own;
  const marks = {
    ...(checkout !== undefined && (await gitMarks(checkout, directory))),
    package: pack?.name ?? '',
    directory,
  };
  return Object.entries(marks)
    .filter(([, text]) => text !== '')
    .map(([kind, text]) => `${kind}:${digestOf(text)}`);
}

/** Whether a trigger is known to come from another project than the one with these marks. */
export async function isOtherProject(
  { path, project }: TriggerJson,
  marks: readonly string[],
): Promise<boolean> {
  // A trigger without marks has only its path, which may be that of another host.
  const stored = project ?? (path !== undefined && existsSync(path) ? await projectOf(path) : []);
  for (const kinds of KINDS) {
    const pairs = kinds
      .map((kind) => [stored, marks].map((all) => all.find((one) => one.startsWith(`${kind}:`))))
      .filter((pair) => !pair.includes(undefined));
    if (pairs.length > 0) return pairs.every(([one, other]) => one !== other);
  }
  return false;
}

async function gitMarks(checkout: string, directory: string): Promise<Record<string, string>> {
  const git = (...args: string[]): Promise<string> => runGit(checkout, args).catch(() => '');
  const origin = await localDetails(checkout)('repository').catch(() => '');
  // The oldest commit of a shallow clone is not the first of the project.
  const isWhole = (await git('rev-parse', '--is-shallow-repository')).trim() === 'false';
  const root = isWhole ? await git('rev-list', '--max-parents=0', '--first-parent', 'HEAD') : '';
  const place = relative(checkout, directory).replaceAll(sep, '/');
  return {
    origin: origin && `${origin.toLowerCase()} ${place}`,
    history: root && `${root.trim()} ${place}`,
  };
}

function packageOf(
  directory: string,
  checkout: string | undefined,
): { readonly directory: string; readonly name: string } | undefined {
  for (let at = directory; ; at = dirname(at)) {
    const read = (): { name?: unknown } =>
      JSON.parse(readFileSync(join(at, 'package.json'), 'utf8'));
    const name = tryOr(() => read().name, undefined);
    if (typeof name === 'string') return { directory: at, name };
    if (at === checkout || at === dirname(at)) return undefined;
  }
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, DIGEST_LENGTH);
}
