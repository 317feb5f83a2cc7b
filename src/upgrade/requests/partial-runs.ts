/**
 * The form in which a cell of level 5 has stored a run with `--only` or `--resume`. It had no
 * `indexes`, so the text of a module was rewritten instead. It also had no `repeats` or checkpoints.
 */
import { ITEM_INDEXES_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { indexesOfItems, needsIndexes } from '../../core/cell/spec/lists/foreach-spec.ts';
import type { ModuleSpec, Requires, RunSpec } from '../../core/cell/spec/types.ts';
import { changed } from '../../records/level.ts';
import { itemIndexPrefix } from '../services/stored-services.ts';

/**
 * Returns both runs in a form in which they are equal if `stored` is the earlier form of `asked`.
 * Returns undefined if `asked` has no other form.
 */
export function asEarlierPartialRuns(
  asked: RunSpec,
  stored: RunSpec,
): [asked: RunSpec, stored: RunSpec] | undefined {
  const resumed = withEarlierResume(asked);
  const modules = changed(asked.modules, (module) =>
    needsIndexes(module) ? withPlainIndex(withoutIndexes(module), module) : module,
  );
  if (resumed === asked && modules === asked.modules) return undefined;
  const storedModules = stored.modules.map((module, at) => {
    const selected = asked.modules[at];
    return selected !== undefined && needsIndexes(selected)
      ? withPlainIndex(module, selected)
      : module;
  });
  return [
    { ...resumed, modules },
    { ...stored, modules: storedModules },
  ];
}

function withEarlierResume(spec: RunSpec): RunSpec {
  if (spec.resumes === undefined) return spec;
  const { repeats, ...rest } = spec;
  const { checkpoints, ...resumes } = spec.resumes;
  return repeats === undefined && checkpoints === undefined ? spec : { ...rest, resumes };
}

/** Replaces `indexes` with shell code in front of each command. */
function withoutIndexes(module: ModuleSpec): ModuleSpec {
  const { action, foreach, requires } = module;
  if (foreach?.source.type !== 'list') return module;
  const { indexes = [], ...list } = foreach.source;
  const source = { ...list, ...(list.requires && { requires: list.requires.map(withoutTool) }) };
  return {
    ...module,
    action: withPrefix(action, itemIndexPrefix(indexes)),
    requires: withoutTool(requires),
    foreach: { ...foreach, source },
  };
}

function withPrefix(action: ModuleSpec['action'], prefix: string): ModuleSpec['action'] {
  if (action.type === 'run') return { ...action, command: prefix + action.command };
  if (action.type !== 'steps') return action;
  const steps = action.steps.map((step) => ({ ...step, command: prefix + step.command }));
  return { ...action, steps, services: action.services === '' ? '' : prefix + action.services };
}

function withoutTool(requires: Requires): Requires {
  const { [ITEM_INDEXES_TOOL]: _range, ...tools } = requires.tools;
  return { ...requires, tools };
}

/** Changes the expressions that look up an index of `selected` back to `item.index`. */
function withPlainIndex(module: ModuleSpec, selected: ModuleSpec): ModuleSpec {
  const lookup = `fromJSON('[${indexesOfItems(selected.foreach)!.join(',')}]')[item.index]`;
  return JSON.parse(JSON.stringify(module).replaceAll(lookup, 'item.index')) as ModuleSpec;
}
