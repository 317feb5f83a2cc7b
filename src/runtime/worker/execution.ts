/** Converts a claim from the leader into the `Execution` that the executor runs. */
import { itemOutputs } from '../../core/cell/spec/files/item-outputs.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { jsonText } from '../../core/lib/json-text.ts';
import { own as entryOf } from '../../core/lib/own.ts';
import { indexOfItem, requiresOfItems } from '../../core/cell/spec/lists/foreach-spec.ts';
import type {
  Json,
  ModuleSpec,
  Requires,
  RunningClaim,
  RunSpec,
} from '../../core/cell/spec/types.ts';
import type { RunId } from '../../core/lib/ids.ts';
import type { Execution } from '../../ports/executor.ts';
import { listedOutputs, type ItemSource } from '../../core/cell/state/foreach.ts';
import type { SpelledValue } from '../../core/lib/spelled-numbers.ts';
import { legacyKey } from '../../core/cell/state/requests/idempotency.ts';
import {
  cacheScope,
  visibleParams,
  visibleTrigger,
  withheldFrom,
} from '../../core/cell/cache/scope.ts';
import { isForkBuild, secretDenial } from '../../core/cell/secrets/builds.ts';
import { cacheRefsOf } from '../caches/cache-refs.ts';
import { trustScopeOf } from '../../core/cell/secrets/trust.ts';
import type { ClaimFiles } from './claim-files.ts';
import type { AssignItem } from '../../protocol/messages.ts';
import {
  typesOfOutputs,
  withoutTypes,
  typedNumbersText,
  typeOfNumber,
  typesOf,
} from '../../core/lib/value-types.ts';
import { typeOfParam } from '../../core/cell/spec/python-number-types.ts';
import {
  cellsOf,
  filesOfRow,
  submittedRows,
  type RowFile,
  rowNeeds,
} from '../../core/cell/spec/lists/rows.ts';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import { gathersRows } from '../../core/cell/spec/lists/groups.ts';
import { execRowOf, ITEM_TREE_VARIABLE } from '../../core/cell/spec/lists/exec-rows.ts';
import { withBooleanColumns } from '../../core/cell/spec/lists/cell-conversions.ts';
import { writtenColumns } from '../../core/cell/spec/lists/written-columns.ts';

export function executionOf(item: AssignItem, runId: RunId, spec: RunSpec): Execution {
  const { item: own } = item;
  const template = spec.modules[own?.template ?? item.module]!;
  const module = own === null ? template : { ...template, name: `${template.name}[${own.number}]` };
  const needs = Object.fromEntries(
    module.needs.map((need, position) => [
      spec.modules[need]!.name,
      withoutTypes(item.needs[position] ?? {}),
    ]),
  );
  const listNeeds = module.needs.flatMap((need) => {
    const { name, foreach } = spec.modules[need]!;
    return foreach === undefined ? [] : name;
  });
  const columns = writtenColumns(spec, template);
  const rowFiles = rowFilesOf(template, item);
  const trigger = visibleTrigger(spec, templateOf(item));
  const trustedTrigger = trustScopeOf(spec);
  const cacheRefs = template.caches === undefined ? [] : cacheRefsOf(spec.git);
  const iterated = itemOutputs(spec.modules).get(templateOf(item));
  const denied = (template.secrets ?? []).flatMap((name) => {
    const denial = secretDenial(spec, name);
    return denial === undefined ? [] : [[name, denial] as const];
  });
  return {
    runId,
    run: item.run,
    runName: spec.name,
    // Only the claims of functions name the submitter.
    submitter: item.submitter ?? runId,
    ...(trustedTrigger !== undefined && { trustedTrigger }),
    ...(cacheRefs.length > 0 && { cacheRefs }),
    ...(isForkBuild(spec) && { isFork: true }),
    ...(denied.length > 0 && { deniedSecrets: Object.fromEntries(denied) }),
    module: item.module,
    spec: withRowInputs(
      withBooleanColumns(module, item.booleanColumns),
      rowInputsOf(template, item),
    ),
    fence: item.fence,
    generation: item.generation,
    attempt: item.attempt,
    memory: item.memory ?? requiresOfClaim(template, item).memory,
    cpu: requiresOfClaim(template, item).cpu,
    params: visibleParams(spec, templateOf(item)),
    env: spec.env,
    ...(trigger && { trigger }),
    ...(template.strictCache === true && { withheld: withheldFrom(spec, templateOf(item)) }),
    ...(template.cache === true && {
      watchedParams: cacheScope(spec, templateOf(item)).watchedParams,
    }),
    ...(item.reusablePackages && { reusablePackages: item.reusablePackages }),
    ...(iterated && { itemOutputs: iterated }),
    ...(spec.keepFailed === true && { keepFailed: true }),
    ...(item.streams && { streams: true }),
    ...((spec.noCache === true || spec.repeats !== undefined) && { replacesResults: true }),
    needs,
    ...(listNeeds.length > 0 && { listNeeds }),
    ...(columns && { writtenColumns: columns }),
    ...(template.action.type === 'python' &&
      (spec.keepsTypes === true ? { types: typesOfClaim(item, spec) } : untypedOf(item, spec))),
    ...(item.needEnds === undefined
      ? {}
      : {
          needEnds: Object.fromEntries(
            module.needs.map((need, at) => [spec.modules[need]!.name, item.needEnds![at]!]),
          ),
        }),
    ...(own === null
      ? {}
      : {
          item: {
            index: indexOfItem(template, own.number),
            ...valueOf(own.source, template),
            file: null,
            ...(rowFiles.length > 0 && { rowFiles }),
          },
        }),
    inputs: [],
    checkpoint: [],
    idempotencyKey: item.idempotencyKey ?? legacyKey(runId, module.name, item.inputsHash),
    bundle: (name) => entryOf(spec.bundles, name),
  };
}

function typesOfClaim(claim: AssignItem, spec: RunSpec): NonNullable<Execution['types']> {
  const template = templateOf(claim);
  const source = claim.item?.source;
  const needs = spec.modules[template]!.needs.map(
    (need, at) => [spec.modules[need]!.name, typesOfOutputs(claim.needs[at] ?? {})] as const,
  );
  return {
    params: Object.keys(visibleParams(spec, template)).flatMap((name) => [
      name,
      typeOfParam(spec, name),
    ]),
    item: source?.type === 'value' ? (source.types ?? 0) : 0,
    needs: Object.fromEntries(needs),
  };
}

function untypedOf({ item }: AssignItem, { origin }: RunSpec): Pick<Execution, 'untyped'> {
  const source = item?.source;
  if (source?.type === 'value' && typedNumbersText(source.value, typesOf(source)) !== '')
    return { untyped: 'a float in the item' };
  const param = Object.entries(origin?.written ?? {}).find(([, text]) => typeOfNumber(text) !== 0);
  return param === undefined ? {} : { untyped: `parameter ${param[0]}` };
}

/** Only submitted rows have files. Those in a module's result would not be retained or checked. */
function rowFilesOf(module: ModuleSpec, { item }: AssignItem): readonly RowFile[] {
  return filesOfRow(submittedRows(module)[item?.number ?? -1] ?? null);
}

type RowInput = Pick<RowFile, 'variable' | 'ref'>;

/** Returns the files of a row, and the tree that an item of `skein exec` may have. */
function rowInputsOf(module: ModuleSpec, claim: AssignItem): readonly RowInput[] {
  const files = rowFilesOf(module, claim);
  const ref = module.invocation && execRowOf(submittedRows(module)[claim.item?.number ?? -1])?.tree;
  return ref === undefined ? files : [...files, { variable: ITEM_TREE_VARIABLE, ref }];
}

/** Adds an input for each file of a row. `filesOfClaim` supplies them in the same order. */
function withRowInputs(module: ModuleSpec, rowFiles: readonly RowInput[]): ModuleSpec {
  if (rowFiles.length === 0) return module;
  const files = filesOf(module);
  const added = rowFiles.map(({ variable }) => ({ variable, param: module.rows!.param }));
  return { ...module, files: { ...files, inputs: [...files.inputs, ...added] } };
}

function valueOf(source: ItemSource, { rows }: ModuleSpec): SpelledValue {
  if (source.type !== 'value') return { value: null };
  const { value, written } = source;
  return {
    value: inOrder(rows === undefined ? value : cellsOf(value)),
    ...(written === undefined ? {} : { written: inOrder(written) }),
  };
}

/** Memoises `inOrder`, because a queued claim is described again when it starts. */
const ordered = new WeakMap<object, Json>();

/**
 * Sorts the keys of all objects, so that a `foreach` item serializes identically on every node. The
 * wire encoding also sorts keys, but claims that the leader assigns to itself are never encoded.
 */
function inOrder(value: Json): Json {
  return typeof value === 'object' && value !== null
    ? getOrCreate(ordered, value, () => JSON.parse(jsonText(value)) as Json)
    : value;
}

export function filesOfClaim(claim: AssignItem, run: RunSpec): ClaimFiles {
  const { modules } = run;
  const { inputs, inputHolders, item, checkpoint } = claim;
  const template = templateOf(claim);
  const ofRow = rowNeeds(run, template).filter(
    (need) => !gathersRows(modules[template]!, modules[need]!),
  );
  const gathered = modules[template]!.needs.filter(
    (need) => modules[need]!.foreach !== undefined && !ofRow.includes(need),
  );
  return {
    inputs: [...inputs, ...rowInputsOf(modules[template]!, claim).map(({ ref }) => [ref!])],
    inputHolders,
    item,
    checkpoint,
    gathered: new Set(gathered),
    listed: listedOutputs(modules, template),
    run,
    ...(modules[template]!.publishes && {
      submittedAt: claim.submittedAt,
      inputItems: claim.inputItems,
      round: claim.round,
    }),
  };
}

/**
 * Returns the index of the module whose specification applies. For an item, that is its `foreach`
 * module.
 */
export function templateOf({ module, item }: AssignItem): number {
  return item?.template ?? module;
}

export function requiresOfClaim(module: ModuleSpec, { item }: AssignItem): Requires {
  return (
    (item === null ? undefined : requiresOfItems(module.foreach)?.[item.number]) ?? module.requires
  );
}

export function claimOf(item: AssignItem): RunningClaim {
  return { run: item.run, module: item.module, fence: item.fence };
}
