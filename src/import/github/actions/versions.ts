/** Converts the versions that setup actions take into the ranges of `requires.tools`. */
import { isVersionRange } from '../../../core/lib/version-range.ts';
import { asExpression, literal } from '../../../pipeline/expressions/renaming.ts';
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import { has } from '../../yaml-access.ts';
import type { ActionCall } from './action-call.ts';

/** How a key of the module spells the versions of one tool. */
export interface Notation {
  readonly key: 'requires.tools' | 'packages';
  /** The entry for any version, and the text before a plain one. */
  readonly any: string;
  readonly prefix: string;
  readonly convert: (version: string) => string | undefined;
}

export function rangeNotation(tool: string): Notation {
  const convert = (version: string): string | undefined => {
    const lines = version.trim().split('\n');
    return rangeOf(tool, tool === 'dotnet' ? lines.at(-1)! : lines.join('\0'));
  };
  return { key: 'requires.tools', any: '*', prefix: '', convert };
}

/** Names for whichever version is current. */
const FLOATING =
  /^(?:latest|latest-stable|stable|oldstable|current|node|ruby|lts|lts\/(?:\*|-\d))$/i;

const nodeReleases: Readonly<Record<string, string>> = {
  'lts/fermium': '14',
  'lts/gallium': '16',
  'lts/hydrogen': '18',
  'lts/iron': '20',
  'lts/jod': '22',
  'lts/krypton': '24',
};

/** Returns the range for one version, or undefined if no range can express it. */
export function rangeOf(tool: string, written: string): string | undefined {
  const version = written.trim().replace(/(?<=\d)-dev$/, '');
  if (version === '' || FLOATING.test(version)) return '*';
  if (Object.hasOwn(nodeReleases, version.toLowerCase()))
    return nodeReleases[version.toLowerCase()];
  // Java 8 reports its version as 1.8.
  if (tool === 'java' && /^8(?:\.|$)/.test(version)) return '1.8';
  // Later SDKs are needed to build for earlier runtimes, and `dotnet --version` names the latest.
  if (tool === 'dotnet' && /^\d+(?:\.\d+)?\.[x*]$/.test(version))
    return `>=${version.slice(0, -2)}`;
  return isVersionRange(version) ? version : undefined;
}

/** Returns the range for an input. It is a template if it differs between combinations. */
export function readRange(call: ActionCall, to: Notation, key: string, written: string): string {
  const { any, prefix, convert } = to;
  const byHand = `set the version under \`${to.key}\``;
  const values = call.values(key, written);
  if (!values) call.refuse(key, 'is not a version that the workflow file lists', byHand);
  const ranges = new Map(values?.map((value) => [value, convert(value)]));
  const unknown = [...ranges.keys()].filter((value) => ranges.get(value) === undefined);
  if (unknown.length > 0)
    call.refuse(key, `asks for ${unknown.join(', ')}, which no version range expresses`, byHand);
  for (const [value, range] of ranges)
    if (range === '*' && FLOATING.test(value.trim()))
      call.mention(key, `asks for ${value}`, `any version is accepted; ${byHand}`);
  const distinct = new Set(Array.from(ranges.values(), (range) => range ?? any));
  if (distinct.size <= 1) return [...distinct][0] ?? any;
  const template =
    to.key === 'packages' || has(call.use.job.job, 'strategy')
      ? call.use.job.template(call.nodeOf(key), { contexts: ['matrix', 'params'] }, written)
      : call.refuse(key, 'differs between runs', byHand);
  if (typeof template !== 'string') return any;
  const renamed = [...ranges].filter(([value, range]) => prefix + value !== range);
  if (renamed.length === 0) return prefix + template;
  const version = asExpression(template);
  const cases = renamed.map(
    ([value, range = any]) => `format('{0}', ${version}) == ${literal(value)}, ${literal(range)}`,
  );
  return `\${{ case(${cases.join(', ')}, ${asExpression(prefix + template)}) }}`;
}

/** Returns the version that a file of the repository names, or undefined if it names none. */
export function versionInFile(call: ActionCall, tool: string, file: string): string | undefined {
  if (hasExpression(file)) return undefined;
  const text = call.workflow.sources.readPlain(file.replace(/^\.\//, ''));
  return versionPattern(tool, file).exec(text)?.[1]?.replaceAll(',', ' ');
}

function versionPattern(tool: string, file: string): RegExp {
  const name = file.split('/').at(-1);
  if (name === 'go.mod' || name === 'go.work') return /^go (\S+)/m;
  if (name === 'package.json') return new RegExp(`"${tool}": ?"([^"]+)"`);
  if (name === 'global.json') return /"version": ?"(\d+\.\d+)/;
  if (name === 'pyproject.toml') return /^requires-python ?= ?["']([^"']+)/m;
  if (name === '.tool-versions')
    return new RegExp(String.raw`^${tool.replace(/3$/, '')}(?:js|lang)? +(\S+)`, 'm');
  return /^(?:ruby-)?([^#\s]\S*)/m;
}
