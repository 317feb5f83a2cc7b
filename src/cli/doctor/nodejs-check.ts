/** Warns about a version of Node.js that can give wrong results, here or on a node of the cluster. */
import type { StatusJson } from '../../http/views/cluster.ts';
import { jsonParseBug } from '../../start/json-parse-bug.ts';
import { warn, type Check } from './check.ts';

const ADVICE = 'Install Node.js 24.24 or later, and restart the node.';

/** @param ownBug What `jsonParseBug` says of this process. A service may use another Node.js. */
export function nodejsChecks(
  troubles: StatusJson['troubles'] = [],
  ownBug = jsonParseBug(),
): Check[] {
  const onNodes = troubles
    .filter(({ code }) => code === 'nodejs-bug')
    .map(({ name, text }) => `${name}: ${text}`);
  const details = onNodes.length > 0 || ownBug === '' ? onNodes : [ownBug];
  return details.map((detail) => warn('nodejs', detail, ADVICE));
}
