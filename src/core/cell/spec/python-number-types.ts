/** Decides which modules get values with their types (`core/lib/value-types.ts`), and on which nodes. */
import { own } from '../../lib/own.ts';
import { typedNumbersText, typeOfNumber, type ValueTypes } from '../../lib/value-types.ts';
import { NUMBER_TYPES_TOOL } from './builtin-tools.ts';
import type { ModuleSpec, Requires, RunSpec } from './types.ts';

type Tools = Requires['tools'];

export function getsTypes({ keepsTypes }: RunSpec, { action }: ModuleSpec): boolean {
  return keepsTypes === true && action.type === 'python';
}

export function typeOfParam({ typedParams }: RunSpec, name: string): ValueTypes {
  const text = own(typedParams, name);
  return text === undefined ? 0 : typeOfNumber(text);
}

/**
 * Makes a run with Python functions keep types. Those whose parameters or items would be wrong
 * without types require the built-in tool.
 */
export function withNumberTypes(
  spec: RunSpec,
  typedParams: Readonly<Record<string, string>>,
): RunSpec {
  if (!spec.modules.some(({ action }) => action.type === 'python')) return spec;
  const hasParams = Object.keys(typedParams).length > 0;
  const modules = spec.modules.map((module) =>
    module.action.type === 'python' && (hasParams || typedItemsText(module) !== '')
      ? withTools(module, (tools) => ({ ...tools, [NUMBER_TYPES_TOOL]: '*' }))
      : module,
  );
  return { ...spec, modules, keepsTypes: true, ...(hasParams && { typedParams }) };
}

/** Identifies the types of a run's parameters and listed items, if the run keeps types. */
export function numberTypesText(spec: RunSpec): string | undefined {
  if (spec.keepsTypes !== true) return undefined;
  const params = Object.keys(spec.typedParams ?? {})
    .sort()
    .map((name) => [name, typeOfParam(spec, name)]);
  return JSON.stringify([params, spec.modules.map(typedItemsText)]);
}

function typedItemsText({ foreach }: ModuleSpec): string {
  const source = foreach?.source;
  return source?.type === 'list' ? typedNumbersText(source.values, source.types) : '';
}

/** Changes the tools that a module and each of its items require. */
export function withTools(module: ModuleSpec, change: (tools: Tools) => Tools): ModuleSpec {
  return withRequires(module, (each) => ({ ...each, tools: change(each.tools) }));
}

/** Changes the requirements of a module, and those of its items. */
export function withRequires(module: ModuleSpec, edited: (each: Requires) => Requires): ModuleSpec {
  const { requires, foreach } = module;
  const whole = { ...module, requires: edited(requires) };
  if (foreach?.source.type !== 'list' || foreach.source.requires === undefined) return whole;
  const source = { ...foreach.source, requires: foreach.source.requires.map(edited) };
  return { ...whole, foreach: { ...foreach, source } };
}
