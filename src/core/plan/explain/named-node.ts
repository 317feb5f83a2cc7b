/** Explains a module with `requires.node` that the node of that name cannot run. */
import { requiredNodeName } from '../../cell/spec/builtin-tools.ts';
import type { Requirement } from '../../cell/spec/matching.ts';
import { commaList, formatList } from '../../text/list.ts';
import type { NodeAssessment } from './nodes.ts';
import type { Reason } from './reason-code.ts';

const KNOWN_NAMES_SHOWN_MAX = 20;

/** Suggests nodes for an unknown name. That is often a host name, with which a default name begins. */
export function nodeNameHint(unknown: string, names: readonly string[]): string {
  const known = [...new Set(names)].sort();
  const similar = known.filter((name) => name.toLowerCase().startsWith(unknown.toLowerCase()));
  if (similar.length > 0) return `did you mean ${formatList(similar, { conjunction: 'or' })}?`;
  return `known nodes: ${commaList(known, KNOWN_NAMES_SHOWN_MAX)}`;
}

/** Returns undefined if no node is named or the named one fits, even if it is full or drained. */
export function namedNodeReason(
  { requires }: Requirement,
  assessments: readonly NodeAssessment[],
  offlineNames: () => readonly string[],
): Reason | undefined {
  const name = requiredNodeName(requires);
  if (name === undefined || assessments.length === 0) return undefined;
  const unfit = (why: string): Reason => ({ code: 'unfit', text: `requires node ${name}, ${why}` });
  const named = assessments.filter(({ node }) => node === name);
  if (named.some(({ verdict }) => verdict !== 'unfit')) return undefined;
  const lacks = named[0]?.lacks;
  if (lacks !== undefined) return unfit(`which lacks ${formatList(lacks)}`);
  const offline = offlineNames();
  if (offline.includes(name))
    return { ...unfit('which is offline'), awaits: `${name} to come online` };
  const known = [...assessments.map(({ node }) => node), ...offline];
  return unfit(`but no node has that name (${nodeNameHint(name, known)})`);
}
