/** Decides which files a publisher writes, so that only those are fetched. */
import { filesOf } from '../../core/cell/spec/files/files.ts';
import {
  foldedPath,
  joinPath,
  LEDGER_NAME,
  parentsOf,
  readConflicts,
  withLinksFollowed,
} from '../../core/cell/spec/shares/publishing.ts';
import { sharePathText } from '../../core/cell/spec/shares/share-path.ts';
import type {
  BlobFile,
  BlobFolder,
  FileTree,
  ModuleError,
  ModuleSpec,
} from '../../core/cell/spec/types.ts';
import { belowPattern, folderBelowPattern } from '../../core/lib/paths/output-pattern.ts';
import { resultIdentities, type SavedResult } from '../../core/cell/spec/shares/result-identity.ts';
import {
  PUBLISHED_VARIABLE,
  ROUND_VARIABLE,
  type Execution,
  type Publication,
} from '../../ports/executor.ts';
import type { Stamps } from '../../ports/shares.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import type { ClaimFiles } from './claim-files.ts';
import {
  judgeRound,
  publicationRound,
  settledPaths,
  type LaidOutPart,
  type PlannedRound,
} from './publication-round.ts';
import { filesOrError, shareLost } from './share-guard.ts';

const FILES_PER_TURN = 2000;

/** The paths of `files` and `directories` are below the share's root. */
interface Layout {
  readonly files: ReadonlyMap<string, BlobFile>;
  readonly directories: ReadonlySet<string>;
  readonly results: readonly SavedResult[];
  /** The same results, each with its task in this round. */
  readonly parts: readonly LaidOutPart[];
}

/** An execution with its `publication`, and what its round reports if it succeeds. */
export interface PlannedPublication {
  readonly execution: Execution;
  readonly round?: PlannedRound;
}

/** The first output that has a path. */
interface Owner {
  /** It is '' for a directory. */
  readonly cid: string;
  readonly maker: string;
  /** The name of the item, or '' if it is unknown. */
  readonly item: string;
}

/**
 * Returns the execution with a `publication`, and with the files that the share lacks as its input.
 * @param lists One for each of `refsOf(given)`.
 * @param begun Receives a function that abandons the comparison.
 */
export function* withPublication(
  context: NodeContext,
  execution: Execution,
  given: ClaimFiles,
  lists: readonly FileTree[],
  begun: (abandon: () => void) => void,
): Flow<PlannedPublication | ModuleError> {
  const { name, path, leftovers } = execution.spec.publishes!;
  const layout = yield* layOut(context, execution, given, lists);
  if (typeof layout === 'string') return { code: 'MODULE_OUTPUT', message: layout };
  const { shares } = context.ports;
  const root = shares?.root(name);
  if (root === undefined) return shareLost(name);
  const { round } = given;
  const settled = settledPaths(layout.parts);
  const compared = [...layout.files.values()].filter((file) => !settled.has(file.path));
  const request = { share: { name, path: '' }, equalTo: compared, ...(round && { trusts: path }) };
  const found = filesOrError(
    yield* wait<readonly Stamps[] | Error>((done) => begun(shares!.stamp([request], done))),
  );
  if ('code' in found) return found;
  const intact = new Set([...settled, ...found[0]!.map((file) => file.path)]);
  const planned = round && judgeRound(round, layout.parts, intact);
  const missing = compared.filter(
    (file) => !intact.has(file.path) && !planned?.lacking.has(file.path),
  );
  const publication: Publication = {
    destination: { name, path },
    root,
    directories: [...layout.directories],
    files: missing.map((file) => file.path),
    intact: intact.size,
    intactFiles: [...intact],
    results: planned?.results ?? layout.results,
    ...(leftovers !== undefined && { leftovers }),
    ...(given.submittedAt !== undefined && {
      run: { id: execution.runId, number: execution.run, submittedAt: given.submittedAt },
    }),
    ...(planned && { round: publicationRound(planned, missing, found[0]!) }),
  };
  const input = planned
    ? { variable: ROUND_VARIABLE, files: missing.map(linkable) }
    : {
        variable: PUBLISHED_VARIABLE,
        files: missing.map((file, at) => ({ ...file, path: String(at) })),
      };
  return {
    execution: { ...execution, env: {}, inputs: [{ ...input, single: false }], publication },
    ...(planned && { round: planned }),
  };
}

/** A file without a mode of its own can be a hard link to its blob. */
function linkable({ cid, size }: BlobFile, position: number): BlobFile {
  return { path: String(position), cid, size, executable: false };
}

/** Gives the files the paths that `--out` would, but returns an error where that renames one. */
function* layOut(
  context: NodeContext,
  { spec }: Execution,
  { inputs: refs, run, inputItems, round }: ClaimFiles,
  lists: readonly FileTree[],
): Flow<Layout | string> {
  const { name, path: destination, others } = spec.publishes!;
  const layout = { files: new Map<string, BlobFile>(), directories: new Set<string>() };
  const parts: LaidOutPart[] = [];
  const conflictAt = readConflicts(run!);
  const taken = new Map<string, Owner>();
  let [next, count] = [0, 0];
  for (const [at, input] of filesOf(spec).inputs.entries()) {
    if ('param' in input) return 'only outputs can be published';
    const producer = run!.modules[input.module]!;
    const { pattern } = filesOf(producer).outputs.find((each) => each.name === input.output)!;
    const maker = `output ${input.output} of ${producer.name}`;
    const other = others[at - (refs.length - others.length)];
    const trees = lists.slice(next, (next += refs[at]!.length));
    const items = inputItems?.[at]?.length === trees.length ? inputItems[at] : [];
    const filesByTree = trees.map((): [path: string, cid: string][] => []);
    for (const [entry, item, tree] of entriesOf(trees, producer)) {
      if (typeof entry === 'string') return `${maker} ${entry}`;
      if (++count % FILES_PER_TURN === 0) yield* wait((done) => void context.after(0, done));
      const isFile = 'cid' in entry;
      const below = (isFile ? belowPattern : folderBelowPattern)(entry.path, pattern);
      const path = joinPath(other ?? destination, below);
      // An output that is a copy of a published directory must not replace a ledger.
      if (`/${path}`.endsWith(`/${LEDGER_NAME}`)) continue;
      for (const place of ['', ...parentsOf(path), path]) {
        const cid = isFile && place === path ? entry.cid : '';
        const owner = { cid, maker, item };
        const first = taken.get(foldedPath(place)) ?? owner;
        if (first.cid !== cid) return collision(sharePathText({ name, path: place }), first, owner);
        // The publisher's own inputs come first. Collisions among the others are not its concern.
        if (other !== undefined) continue;
        taken.set(foldedPath(place), first);
        if (cid === '') layout.directories.add(place);
      }
      if (!isFile || other !== undefined) continue;
      const conflict = conflictAt(name, path);
      if (conflict) return conflict(producer.name, input.output);
      // A symlink becomes a copy, which every file system and every client can read.
      const { link: _link, ...file } = entry;
      layout.files.set(path, { ...file, path });
      filesByTree[tree]!.push([below, file.cid]);
    }
    if (other !== undefined) continue;
    const identityOf = resultIdentities(run!.name, producer, { name: input.output, pattern });
    for (const [tree, files] of filesByTree.entries())
      parts.push({
        result: { ...identityOf(items[tree] ?? ''), files },
        paths: files.map(([below]) => joinPath(destination, below)),
        output: input.output,
        cid: refs[at]![tree]!.cid,
        part: round?.parts[at]?.[tree],
      });
  }
  return { ...layout, parts, results: parts.map(({ result }) => result) };
}

function* entriesOf(
  trees: readonly FileTree[],
  { name, foreach }: ModuleSpec,
): Generator<[entry: BlobFile | BlobFolder | string, item: string, tree: number]> {
  // A claim omits the items without files, so a position names an item only if none is missing.
  const isComplete =
    foreach?.source.type === 'list' && foreach.source.values.length === trees.length;
  for (const [at, tree] of trees.entries())
    for (const entry of withLinksFollowed(tree))
      yield [entry, isComplete ? `${name}[${at}]` : '', at];
}

function collision(path: string, first: Owner, second: Owner): string {
  const items = first.item === second.item ? '' : ` in ${first.item} and ${second.item}`;
  return first.maker === second.maker
    ? `${first.maker} has different files for ${path} (ignoring case)${items}; give each item its own path in \`outputs\`, such as "out/\${{ item.sample }}.txt"`
    : `${first.maker} and ${second.maker} have different files for ${path} (ignoring case); rename one, or publish them to separate directories`;
}
