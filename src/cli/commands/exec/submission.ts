/** Adapts the run of `skein exec` to the nodes of its cluster, and submits it. */
import { supports } from '../../../core/cell/spec/level.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { isSkeinError } from '../../../errors.ts';
import { postRun } from '../../../client/submission/post-run.ts';
import { withReaderNode } from '../../client/submission/reader-node.ts';
import { isLive } from '../../io.ts';
import { say } from './batches/resume.ts';
import { withInvocations } from './invocation.ts';
import { withRequiredPrograms } from './programs.ts';
import { withRequiredVariables } from './required-variables.ts';
import { onSharingNodes, type Sharing } from './result-directories.ts';
import { choosePlatform, onPlatformOf, sentPrograms } from './sent-programs.ts';
import type { Job, Session } from './session.ts';
import { shareResultsOf, testedAmong } from './share-results.ts';
import { sendsFiles, withUmask } from './umask.ts';

const NOTHING_TO_KEEP =
  'warning: --keep-file has no effect, because no item is on a share; each attempt starts in a new working directory';

export interface Submission {
  readonly spec: RunSpec;
  /** The same request as it would be with other nodes online. */
  readonly variant: RunSpec | undefined;
}

export async function adaptToNodes(
  { io, client, batch }: Session,
  job: Job,
  compiled: RunSpec,
  sharing: Sharing | undefined,
): Promise<Submission> {
  const { flags, invocation, plan } = job;
  const isOnShare = plan.local.items?.some((item) => item.isOnShare) === true;
  const {
    paths = [],
    markers = [],
    continued = [],
  } = isOnShare ? shareResultsOf(invocation, flags.keepFile) : {};
  if (!isOnShare && flags.keepFile !== undefined) say(io, NOTHING_TO_KEEP);
  for (const path of paths.length > 0 ? testedAmong(invocation, paths) : [])
    say(
      io,
      `note: ${path} may be half written after a failure, so it is renamed before its item runs again; if it only records that a step is done, add --keep-file ${shellQuote(path)}`,
    );
  const hasResults = paths.length > 0 || markers.length > 0 || continued.length > 0;
  const needsNodes = sendsFiles(job) || hasResults || sharing !== undefined;
  const nodes = needsNodes ? (await client.call('GET /api/v1/nodes')).nodes : [];

  let spec = withRequiredVariables(job, withUmask(job, compiled, nodes));
  if (sharing !== undefined) spec = onSharingNodes(io, job, spec, sharing, nodes);
  if (hasResults) {
    // A node of the previous release refuses a field that it does not know.
    const isKnown = nodes.every(
      ({ level }) => level === undefined || supports(level, 'continuedResults'),
    );
    const shareResults = {
      batch: batch.journal!.id,
      paths,
      ...(markers.length > 0 && { markers }),
      ...(continued.length > 0 && isKnown && { continued }),
    };
    spec = withInvocations(spec, { shareResults });
  }
  const programs = sentPrograms(io.cwd, job);
  const { isRequired, messages } = choosePlatform(programs, job, spec, nodes);
  for (const text of messages) say(io, text);
  if (flags.local === true) return { spec, variant: undefined };

  const limited = onPlatformOf(programs, spec);
  const [chosen, variant] = isRequired && limited ? [limited, spec] : [spec, limited];
  const marked = isLive(io, io.stderr) ? { ...chosen, watched: true } : chosen;
  const placed = await withRequiredPrograms(io, client, job, marked);
  // No other node can make the result of `--all-nodes` again, so it waits for its second copy.
  const reading = { oneCopy: flags.oneCopy, syncsResults: flags.allNodes !== true };
  return { spec: await withReaderNode(client, placed, reading), variant };
}

/** A key that is in use never starts a run, so trying the variant can only find the earlier one. */
export function postSubmission(
  { client, signal }: Session,
  { spec, variant }: Submission,
  requestKey: string,
): ReturnType<typeof postRun> {
  return postRun(client, spec, requestKey, false, signal).catch((error: unknown) => {
    if (variant === undefined || !isSkeinError(error, 'REQUEST_KEY_USED')) throw error;
    return postRun(client, variant, requestKey, false, signal);
  });
}
