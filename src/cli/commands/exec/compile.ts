/** Compiles the command of `skein exec` to an ordinary run, and uploads its files. */
import { resolve } from 'node:path';
import { ITEM_TREES_TOOL } from '../../../core/cell/spec/builtin-tools.ts';
import { shortened } from '../../../core/cell/spec/files/file-names.ts';
import { COMMAND_LENGTH_MAX, ITEM_NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { sourceParam } from '../../../core/cell/spec/files/source.ts';
import type {
  BlobFile,
  FilesRef,
  FileTree,
  InvocationSpec,
  Json,
  ModuleSpec,
  RunSpec,
} from '../../../core/cell/spec/types.ts';
import { listedPath, numberedValue } from '../../../core/lib/paths/exec-item.ts';
import { isSkeinError, usageError } from '../../../errors.ts';
import type { Uploads } from '../../../io/blobs/uploads.ts';
import { compileRun } from '../../../pipeline/compile/compile.ts';
import { withOverrides } from '../../../pipeline/compile/policy.ts';
import {
  checkUnchanged,
  FilesProblem,
  type FoundTree,
} from '../../../pipeline/files/params/find-files.ts';
import type { BlobPlace, NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import { putTree } from '../../../pipeline/files/params/submit-files.ts';
import { loadPipeline } from '../../../pipeline/load.ts';
import type { Pipeline } from '../../../pipeline/model.ts';
import type { Problem } from '../../../pipeline/text/problems.ts';
import type { ExecFlags } from './flags.ts';
import { putItemTrees } from '../../../io/blobs/item-trees.ts';
import { filesOfItem, remotePath, type Item, type LocalFiles } from './inputs/local-files.ts';
import { commandOfInvocation } from '../../../core/cell/spec/shell/invocation-command.ts';
import {
  FILES,
  invocationSpecOf,
  shareVariable,
  STDIN,
  STDOUT,
  type Invocation,
  type ModuleKind,
} from './invocation.ts';
import {
  isEnvironmentPath,
  packagesOfFile,
} from '../../../pipeline/fields/module/action/read-packages.ts';
import type { Packaging } from '../../../pipeline/fields/module/action/packages.ts';
import { readEnvFile } from '../../../pipeline/files/env-files.ts';
import { ROW_FILES, storedFile } from '../../../core/cell/spec/lists/rows.ts';
import { asTemplate } from '../../../pipeline/expressions/renaming.ts';
import { withRowShares } from '../../../pipeline/tables/compile-tables.ts';
import { listShared } from './inputs/share-listing.ts';

/** Request keys and the names of items depend on where a list is divided. */
const MODULE_ITEMS_MAX = 10_000;

/** One run of the command: the only one, or that of an item. */
export interface Task {
  /** The name of its module in the run. */
  readonly module: string;
  readonly item?: Item;
}

/**
 * How an item exceeds the space of the client's node. It is `tight` if its files fit, but not with
 * their copies in the working directory.
 */
export type Excess = 'tight' | 'oversized';

/** One module of the run. A long list is divided among several. */
interface Batch {
  readonly name: string;
  readonly kind: ModuleKind;
  readonly invocation: InvocationSpec;
  readonly items: readonly Item[];
  /** Set if these items run last, so that they cannot hold up the others. */
  readonly excess?: Excess | undefined;
}

export interface Plan {
  readonly local: LocalFiles;
  readonly pipeline: Pipeline;
  /** The packages as the user has listed them. */
  readonly packages?: Packaging['packages'];
  readonly batches: readonly Batch[];
  /** The tasks in the order of the items. */
  readonly tasks: readonly Task[];
  /** The patterns of the outputs that hold the command's files, by output name. */
  readonly outputs: ReadonlyMap<string, string>;
}

/**
 * Checks the options and lays out the run, without contacting a node.
 * @throws SkeinError OPTION_INVALID
 */
export async function planRun(
  invocation: Invocation,
  local: LocalFiles,
  flags: ExecFlags,
  cwd = '.',
  large: ReadonlyMap<Item, Excess> = new Map(),
): Promise<Plan> {
  const batches = batchesOf(
    invocationSpecOf(invocation, local.items !== undefined, flags.out === undefined),
    local.items,
    large,
  );
  const named = local.outputs.map((output) => remotePath(local.root, output));
  const patterns = flags.out === undefined ? [FILES] : named;
  const outputs = new Map(patterns.map((pattern, at) => [`out${at + 1}`, pattern]));
  const declared = [...outputs, ...(invocation.capturesStdout ? [[STDOUT, STDOUT] as const] : [])];
  const common = {
    ...settingsOf(flags),
    packages: await packagesOf(flags, cwd),
    // `compilePlan` inserts the command and the values, so that `${{ … }}` in them stays text.
    run: 'true',
    inputs:
      local.shareInputs &&
      Object.fromEntries(
        local.shareInputs.map((text, at) => [shareVariable(at), asTemplate(text)]),
      ),
    ...(declared.length > 0 && {
      outputs: Object.fromEntries(declared.map(([name, path]) => [name, { path, optional: true }])),
      'outputs-on-failure': true,
    }),
  };
  const secrets = (flags.secret ?? []).map((name) => [name, `\${{ secrets.${name} }}`] as const);
  const lists = batches.filter(({ kind }) => kind === 'files');
  const text = JSON.stringify({
    name: 'exec',
    ...((local.files.length > 0 || invocation.hasStdin) && { source: '.' }),
    params: Object.fromEntries(lists.map(({ name }) => [name, { type: 'files' }])),
    modules: Object.fromEntries(
      batches.map(({ name, kind }) => [
        name,
        {
          ...common,
          description: shortened(invocation.words.join(' ').replaceAll('${{', '$ {{'), 200),
          env: Object.fromEntries(secrets),
          ...(kind !== 'command' && {
            foreach: kind === 'files' ? `\${{ params.${name} }}` : ['value'],
            'fail-fast': false,
          }),
          ...(flags.allNodes === true && { foreach: 'nodes', offline: flags.offline }),
        },
      ]),
    ),
  });
  const pipeline = await loadPipeline({ text, directory: null, hasFiles: true }).catch(
    asOptionError,
  );
  const modules = new Map(
    batches.flatMap(({ name, items }) => items.map((item, at) => [item, `${name}[${at}]`])),
  );
  const tasks = local.items?.map((item) => ({ module: modules.get(item)!, item }));
  const packages = pipeline.modules[0]?.packages;
  return { local, pipeline, packages, batches, outputs, tasks: tasks ?? [{ module: 'command' }] };
}

function batchesOf(
  invocation: InvocationSpec,
  items: readonly Item[] | undefined,
  large: ReadonlyMap<Item, Excess>,
): Batch[] {
  checkLength(invocation);
  if (items === undefined) return [{ name: 'command', kind: 'command', invocation, items: [] }];
  const batches: Batch[] = [];
  for (const excess of [undefined, 'tight', 'oversized'] as const) {
    const alike = items.filter((item) => large.get(item) === excess);
    for (const [kind, all] of Map.groupBy(alike, kindOfItem))
      for (let first = 0; first < all.length; first += MODULE_ITEMS_MAX) {
        const earlier = batches.filter((other) => other.kind === kind).length;
        const name = earlier === 0 ? kind : `${kind}${earlier + 1}`;
        const own = all.slice(first, first + MODULE_ITEMS_MAX);
        batches.push({ name, kind, invocation, items: own, excess });
      }
  }
  return batches;
}

function checkLength({ words, env, directory, directories }: InvocationSpec): void {
  const texts = [...words.flatMap(({ pieces }) => pieces), ...env, directory, ...directories];
  if (Buffer.byteLength(texts.join(' ')) > COMMAND_LENGTH_MAX)
    throw usageError(
      `The command and its environment variables are longer than ${COMMAND_LENGTH_MAX} bytes`,
      'Put them into a script, and send it with --in.',
    );
}

function kindOfItem({ file, inputs, isOnShare }: Item): ModuleKind {
  if (inputs !== undefined) return 'trees';
  if (isOnShare) return 'shared';
  return file === undefined ? 'values' : 'files';
}

/** Returns the module keys that correspond to the options. */
function settingsOf(flags: ExecFlags): object {
  const { cpu, memory, gpu, label, node, container, sandbox, timeout } = flags;
  const numeric = (text: string | undefined): string | number | undefined =>
    /^\d+(?:\.\d+)?$/.test(text ?? '') ? Number(text) : text;
  return {
    requires: {
      cpu: numeric(cpu),
      memory: numeric(memory),
      gpu: gpu || undefined,
      labels: label,
      node,
    },
    container,
    sandbox,
    timeout: timeout === undefined ? 0 : `${timeout}ms`,
  };
}

/** Returns the value of `packages`, whose reader rejoins a version range such as `>=1,<2`. */
async function packagesOf({ packages }: ExecFlags, cwd: string): Promise<object | undefined> {
  const [name = '', ...others] = packages ?? [];
  if (others.length > 0 || !isEnvironmentPath(name))
    return packages?.flatMap((list) => list.split(',').map((spec) => spec.trim()));
  const file = await readEnvFile(resolve(cwd, name), name, 'packages');
  if (typeof file === 'string') throw usageError(file.replace('`packages`', '--packages'));
  const { specs, channels } = packagesOfFile(file);
  return { channels, dependencies: specs };
}

/** Rewords a problem of the generated pipeline, which the user has never seen. */
function asOptionError(error: unknown): never {
  if (!isSkeinError(error, 'PIPELINE_INVALID')) throw error;
  const problems = error.data['problems'] as readonly Problem[];
  const messages = problems.map(({ message, allowed }) =>
    `${message}${allowed === '' ? '' : ` (${allowed})`}`
      .replace(/^module `\w+`: (?:`requires`: )?/, '')
      .replaceAll(
        /`(?:requires\.)?(cpu|memory|gpu|label|node|container|packages|sandbox|timeout)s?`/g,
        '--$1',
      ),
  );
  throw usageError(
    [...new Set(messages)].join('; '),
    'Run `skein exec --help` to list the options.',
  );
}

export interface Compiled {
  readonly spec: RunSpec;
  /** The blobs of the files that were sent, by `FoundFile.file`, and the stamps of share paths. */
  readonly sent: ReadonlyMap<string, NamedBlob>;
}

/** @param stdin The blob with the command's standard input, if it has any. */
export async function compilePlan(
  { local, pipeline, batches }: Plan,
  flags: ExecFlags,
  place: Uploads,
  stdin: NamedBlob | undefined,
): Promise<Compiled> {
  const shared = await listShared(local, place);
  const sent = await upload(local, place);
  for (const [text, ref] of shared) sent.set(text, ref);
  const params: Record<string, Json> = {};
  for (const { name, items } of batches.filter(({ kind }) => kind === 'files')) {
    const files = items.map((item): BlobFile => {
      const { file, executable, marks } = item.file!;
      const { cid, size } = sent.get(file)!;
      return { path: listedPath(item, marks.mode), cid, size, executable, marks };
    });
    params[name] = { ...(await putTree({ files, folders: [] }, place)) };
  }
  const { files: common, folders } = remoteTree(local.root, local, sent);
  const files = [...common];
  if (stdin !== undefined)
    files.push({ path: STDIN, cid: stdin.cid, size: stdin.size, executable: false });
  const sources =
    files.length === 0
      ? {}
      : { [sourceParam('')]: { ...(await putTree({ files, folders }, place)) } };
  const spec = await compileRun(pipeline, params, { place, beside: { bundles: {}, sources } });
  const owners = (local.items ?? []).filter(({ inputs }) => inputs !== undefined);
  const trees = await putItemTrees(
    owners.map((item) =>
      remoteTree(local.root, { ...item.inputs!, files: filesOfItem(item) }, sent),
    ),
    place,
  );
  const treeOf = new Map(owners.map((item, at) => [item, trees.refs[at]!]));
  const modules = spec.modules.map((module, at) => withBatch(module, batches[at]!, shared, treeOf));
  return {
    spec: withOverrides({ ...spec, params: { ...spec.params, ...trees.params }, modules }, flags),
    sent,
  };
}

/** Returns uploaded files with their paths in the working directory. */
function remoteTree(root: string, { files, folders }: FoundTree, sent: Compiled['sent']): FileTree {
  const remote = ({ path, link }: { readonly path: string; readonly link?: string }) => ({
    path: remotePath(root, path),
    ...(link !== undefined && { link: remotePath(root, link) }),
  });
  return {
    files: files.map((found): BlobFile => {
      const { cid, size } = sent.get(found.file)!;
      return { ...remote(found), cid, size, executable: found.executable, marks: found.marks };
    }),
    folders: folders.map((folder) => ({ ...folder, ...remote(folder) })),
  };
}

async function upload(local: LocalFiles, place: BlobPlace): Promise<Map<string, NamedBlob>> {
  const found = [...local.files, ...(local.items ?? []).flatMap(filesOfItem)];
  const unique = [...new Set(found.map(({ file }) => file))];
  try {
    const blobs = await place.putFiles(unique);
    const sent = new Map(unique.map((file, at) => [file, blobs[at]!]));
    for (const file of found) await checkUnchanged(file, sent.get(file.file)!.size);
    return sent;
  } catch (error) {
    if (isSkeinError(error)) throw error;
    const subject = error instanceof FilesProblem ? 'An input' : 'An input cannot be read:';
    throw usageError(`${subject} ${(error as Error).message}`);
  }
}

function withBatch(
  module: ModuleSpec,
  { kind, invocation, items }: Batch,
  shared: ReadonlyMap<string, FilesRef>,
  trees: ReadonlyMap<Item, FilesRef>,
): ModuleSpec {
  const action = { type: 'run', command: commandOfInvocation(invocation) } as const;
  const running = { ...module, invocation, action };
  if (kind === 'command' || kind === 'files') return running;
  // An item on a share is a table row with one file, so the items can be in any order and place.
  const rowOf = (item: Item): Json => ({
    argument: item.argument,
    number: item.number,
    ...(item.isOnShare && { [ROW_FILES]: { argument: storedFile(shared.get(item.argument)!) } }),
    ...(kind === 'trees' && { tree: { ...trees.get(item)! }, isFile: item.file !== undefined }),
  });
  const values = items.map((item) =>
    kind !== 'values' ? rowOf(item) : invocation.isNumbered ? numberedValue(item) : item.argument,
  );
  const listed: ModuleSpec = {
    ...running,
    foreach: { ...module.foreach!, source: { type: 'list', values } },
    itemNames: items.map(({ argument }) => shortened(argument, ITEM_NAME_LENGTH_MAX)),
  };
  if (kind === 'values') return listed;
  const tools = { ...module.requires.tools, ...(kind === 'trees' && { [ITEM_TREES_TOOL]: '*' }) };
  return withRowShares({ ...listed, requires: { ...module.requires, tools }, rows: { param: '' } });
}
