/**
 * Keeps a command that writes to an absolute path on the nodes that share that directory with this
 * host. They are the ones that see a file which is put there for a moment.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  NODE_TOOL,
  nodeToolVersion,
  PROBE_FILE_PREFIX,
  probeFileTool,
} from '../../../core/cell/spec/builtin-tools.ts';
import { NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { WANTED_TOOLS_MAX, type FoundTools } from '../../../core/lib/wanted-tool.ts';
import { formatList } from '../../../core/text/list.ts';
import { isSkeinError, tryOr, usageError } from '../../../errors.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import { isWithin } from '../../../pipeline/files/links.ts';
import { searchNodes } from '../../client/submission/probed-nodes.ts';
import type { CliIo } from '../../io.ts';
import { say } from './batches/resume.ts';
import { fixedPartOf, isCertain, type Mention } from './command/findings.ts';
import { withSlashes } from './inputs/local-files.ts';
import { statOf } from './inputs/path-search.ts';
import { upwardsFrom } from './inputs/sent-tree.ts';
import { relativeForm } from './lookahead/absolute-paths.ts';
import { requiring, suitableNodes } from './programs.ts';
import type { Job, Session } from './session.ts';

/** A version range has room for this many nodes. */
const NAMED_NODES_MAX = 11;

export interface Sharing {
  /** One of the paths, for messages. */
  readonly example: string;
  readonly nodeIds: ReadonlySet<string>;
}

interface Probe {
  readonly mention: Mention;
  readonly file: string;
  readonly tool: string;
}

/**
 * Returns the nodes that share all directories of the absolute results, if any are known to.
 * @throws SkeinError OPTION_INVALID if a result could only stay on its node
 */
export async function probeResultDirectories(
  { io, client }: Session,
  job: Job,
): Promise<Sharing | undefined> {
  const { flags, absoluteResults } = job;
  const meansNodePaths = (flags.node ?? flags.container) !== undefined;
  const probes = meansNodePaths ? [] : createProbes(io, job);
  const wanted = probes.map(({ tool }) => ({ name: tool, withVersion: false }));
  let answers: readonly FoundTools[] = [];
  try {
    if (probes.length > 0) answers = await searchNodes(client, wanted);
  } catch (error) {
    // A node of 0.7.0 refuses the question.
    if (!isSkeinError(error, 'REQUEST_INVALID') && !isSkeinError(error, 'VERSION_MISMATCH'))
      throw error;
  } finally {
    for (const { file } of probes) fs.rmSync(file, { force: true });
  }
  const sharing = answers.filter(({ found }) => found.length === probes.length);
  if (sharing.length > 0) {
    const isProbed = (mention: Mention): boolean =>
      probes.some(({ file }) => path.dirname(file) === directoryOf(mention));
    warnOfAbsoluteResults(
      io,
      absoluteResults.filter((mention) => !isProbed(mention)),
    );
    const nodeIds = new Set(sharing.map(({ nodeId }) => nodeId));
    return { example: probes[0]!.mention.path, nodeIds };
  }
  const unshared = probes.find(
    ({ mention, tool }) =>
      isResult(mention) &&
      answers.length > 0 &&
      answers.every(({ missing }) => missing.includes(tool)),
  );
  if (unshared !== undefined) throw notShared(io, job, unshared.mention);
  warnOfAbsoluteResults(io, absoluteResults);
  return undefined;
}

/** Any other path may be data, which is a reason to choose among the nodes, but not to refuse. */
function isResult(mention: Mention): boolean {
  return isCertain(mention) || mention.use === 'write';
}

/** Returns the nearest directory that exists here, unless that is the one for temporary files. */
function directoryOf(mention: Mention): string | undefined {
  const nearest = upwardsFrom(path.resolve(fixedPartOf(mention))).find((above) =>
    statOf(above)?.isDirectory(),
  );
  const isGeneral = (directory: string): boolean =>
    ['/tmp', '/var/tmp', tmpdir(), path.dirname(directory)].includes(directory);
  return nearest === undefined || isGeneral(nearest) ? undefined : nearest;
}

/** A directory in which the user cannot write gets no probe, because it is not the user's. */
function createProbes(io: CliIo, { absoluteResults, invocation }: Job): Probe[] {
  const home = invocation.env.has('HOME') ? undefined : io.env['HOME'];
  const byDirectory = [...Map.groupBy(absoluteResults, directoryOf)].slice(0, WANTED_TOOLS_MAX);
  return byDirectory.flatMap(([directory, mentions]) => {
    if (directory === undefined) return [];
    const mention = mentions.find(isCertain) ?? mentions.find(isResult) ?? mentions[0]!;
    const file = path.join(directory, `${PROBE_FILE_PREFIX}${randomBytes(8).toString('hex')}`);
    // In a script, `~` is the home directory on the node.
    const isInHome =
      home !== undefined && isWithin(home, file) && /^(?:~|\$\{?HOME\b)/.test(mention.typed);
    const tool = probeFileTool(isInHome ? `~/${withSlashes(path.relative(home, file))}` : file);
    const create = (): boolean => {
      fs.writeFileSync(file, '', { flag: 'wx' });
      return true;
    };
    return tool.length <= NAME_LENGTH_MAX && tryOr(create, false) ? [{ mention, file, tool }] : [];
  });
}

function notShared(io: CliIo, { relativeLine }: Job, mention: Mention): Error {
  return usageError(
    `No node for the command shares ${mention.path} with this machine, so what it writes there would not arrive here`,
    relativeLine !== undefined
      ? `Run this instead: ${relativeLine}`
      : `Write ${relativeForm(mention, io.cwd)}, or add --node to leave the results on that node.`,
  );
}

/** Warns of the absolute results for which it is unknown whether they arrive here. */
export function warnOfAbsoluteResults(io: CliIo, mentions: readonly Mention[]): void {
  const mention = mentions.find(isCertain) ?? mentions[0];
  if (mention === undefined) return;
  say(
    io,
    isCertain(mention)
      ? `warning: ${mention.path} is an absolute path, so what the command writes there stays on its node; unless all nodes mount it, write ${relativeForm(mention, io.cwd)}`
      : `warning: if the command writes to ${mention.path}, that stays on its node; to get such a result here, give it a relative path`,
  );
}

/**
 * Limits the run to the sharing nodes, unless they are all that suit it.
 * @throws SkeinError OPTION_INVALID if none of them meets the command's requirements
 */
export function onSharingNodes(
  io: CliIo,
  job: Job,
  spec: RunSpec,
  { example, nodeIds }: Sharing,
  nodes: readonly NodeJson[],
): RunSpec {
  const suitable = suitableNodes(nodes, spec).filter(({ capabilities }) => capabilities.slots > 0);
  const sharing = suitable.filter(({ nodeId }) => nodeIds.has(nodeId));
  if (sharing.length === suitable.length) return spec;
  if (sharing.length === 0) {
    const result = job.absoluteResults.find((each) => isResult(each) && directoryOf(each));
    if (result !== undefined) throw notShared(io, job, result);
    warnOfAbsoluteResults(io, job.absoluteResults);
    return spec;
  }
  const chosen = sharing
    .toSorted((a, b) => b.capabilities.slots - a.capabilities.slots)
    .slice(0, NAMED_NODES_MAX);
  const names = formatList(chosen.map(({ name }) => name).sort());
  say(io, `not all nodes share ${example} with this machine, so the command runs on ${names}`);
  const range = chosen
    .map(({ nodeId }) => nodeToolVersion(nodeId))
    .sort()
    .join('||');
  const modules = spec.modules.map((module) =>
    requiring(module, { tools: { ...module.requires.tools, [NODE_TOOL]: range } }),
  );
  return { ...spec, modules };
}
