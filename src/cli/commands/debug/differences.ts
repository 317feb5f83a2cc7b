/** Lists what a reproduced module lacks, compared with its execution on a node. */
import { formatList } from '../../../core/text/list.ts';
import { lostFilesOf } from '../../../executor/node/execution-message.ts';
import type { Reproduction } from '../../../executor/reproduction/directory.ts';
import type { ModuleDefinitionJson } from '../../../http/views/specs.ts';
import type { CliIo } from '../../io.ts';

const ALL = { max: Infinity };

/** @param platform That of the node, or '' if it is unknown. */
export function differences(
  { execution }: Reproduction,
  { services = [] }: ModuleDefinitionJson,
  platform: string,
  env: CliIo['env'],
): string[] {
  const {
    container,
    packages,
    caches = [],
    checkpoint,
    sandbox,
    fixedPath,
    requires,
    secrets = [],
  } = execution.spec;
  const here = `${process.platform}/${process.arch}`;
  const unset = secrets.filter((name) => env[name] === undefined);
  const supplied = secrets.filter((name) => env[name] !== undefined);
  const serviceNames = services.map(({ name }) => name);
  const lines = [
    "It runs as you, with your programs, and without the node's own environment variables, timeouts or limits.",
  ];
  if (platform !== '' && platform !== here)
    lines.push(`The node is ${platform}, and this machine is ${here}.`);
  if (container !== undefined)
    lines.push(`It runs directly on this machine, not in the image ${container.image}.`);
  if (sandbox === true) lines.push('It has no sandbox, so it can change your files.');
  if (fixedPath === true) lines.push('It has no fixed path, so it does not run in /skein/work.');
  if (unset.length > 0)
    lines.push(
      `Secrets are not fetched, so these are empty: ${formatList(unset, ALL)}. To supply one, export it under its name before \`skein debug\`.`,
    );
  if (supplied.length > 0)
    lines.push(`These secrets come from your environment: ${formatList(supplied, ALL)}.`);
  if (packages !== undefined) lines.push('Its `packages` are not installed.');
  if (services.length > 0)
    lines.push(`Its services are not started: ${formatList(serviceNames, ALL)}.`);
  if (caches.length > 0) lines.push('Its dependency caches are not restored.');
  if (checkpoint !== undefined) lines.push('It starts without a checkpoint.');
  if (requires.gpu !== undefined) lines.push('No GPU is reserved for it.');
  return [...lines, ...lostFilesOf(execution)];
}
