/** Decides whether two specifications ask for the same run, whichever versions compiled and stored them. */
import { LONG_LISTS_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { withoutLongTexts } from '../../core/cell/spec/lists/long-lists.ts';
import { numberTypesText, withTools } from '../../core/cell/spec/python/number-types.ts';
import { shellScriptOf } from '../../core/cell/spec/shell/shell-script.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { reducedTo, versionedFingerprint } from '../../core/cell/spec/versioned-fields.ts';
import { equalBytes } from '../../core/lib/bytes.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { encodeSpecInSlices } from '../../protocol/spec-codec.ts';
import { changed } from '../../records/level.ts';
import { withoutScriptFile } from '../../records/script-file.ts';
import { decodeServices, encodeServices } from '../../records/stored-services.ts';
import { withoutConversions } from '../../core/cell/spec/lists/cell-conversions.ts';

export function* isSameRun(a: RunSpec, b: RunSpec, slice: Slice): Generator<undefined, boolean> {
  if (!hasSameNumberTypes(a, b)) return false;
  if (yield* isEqual(a, b, slice)) return true;
  // Up to level 5, a shell's `#!` line was stored as it is today under `shell: bash`. The user could
  // also have added that key, so the specs count as equal only if the pipeline's text is the same.
  if (a.origin === undefined || a.origin.bundle !== b.origin?.bundle) return false;
  return yield* isEqual(withScriptsAsWritten(a), withScriptsAsWritten(b), slice);
}

/** A run that an older version has compiled or stored does not tell `1.0` from `1`. */
function hasSameNumberTypes(a: RunSpec, b: RunSpec): boolean {
  const [first, second] = [numberTypesText(a), numberTypesText(b)];
  return first === undefined || second === undefined || first === second;
}

/**
 * Compares the fields of level 0, and the newer features that an older cell refuses. It may have
 * dropped any other field.
 */
function* isEqual(a: RunSpec, b: RunSpec, slice: Slice): Generator<undefined, boolean> {
  const [first, second] = [withoutDerived(a), withoutDerived(b)];
  return (
    versionedFingerprint(first) === versionedFingerprint(second) &&
    equalBytes(
      yield* encodeSpecInSlices(reducedTo(0, first), slice),
      yield* encodeSpecInSlices(reducedTo(0, second), slice),
    )
  );
}

/** Removes what only some versions derive from the rest of a specification. */
function withoutDerived(given: RunSpec): RunSpec {
  const spec = withoutLongTexts(given);
  const written = spec.modules.map(withoutConversions);
  // Up to level 5, a long list of files had no digests, and thus needed no newer node.
  const modules = changed(written, (module) =>
    Object.hasOwn(module.requires.tools, LONG_LISTS_TOOL)
      ? withTools(module, ({ [LONG_LISTS_TOOL]: _range, ...tools }) => tools)
      : module,
  );
  // A cell below level 6 drops `origin.authored`, but keeps the bundle that it names.
  const executed = new Set(modules.map(({ action }) => ('bundle' in action ? action.bundle : '')));
  const bundles = Object.entries(spec.bundles).filter(([name]) => executed.has(name));
  return { ...spec, modules, bundles: Object.fromEntries(bundles) };
}

/** Removes the shell code that makes commands, steps and services obey their `#!` lines. */
function withScriptsAsWritten(spec: RunSpec): RunSpec {
  return { ...spec, modules: spec.modules.map(moduleAsWritten) };
}

function moduleAsWritten(module: ModuleSpec): ModuleSpec {
  const { action } = module;
  if (action.type !== 'run' && action.type !== 'steps') return module;
  const stored = action.type === 'run' ? action.command : action.services;
  const own = decodeServices({ command: stored, env: module.env });
  const services = encodeServices(
    own.services.map((one) => ({ ...one, run: asWritten(one.run), ready: asWritten(one.ready) })),
  );
  const command = services.command + asWritten(own.command);
  const env = { ...own.env, ...services.env };
  if (action.type === 'run') return { ...module, env, action: { ...action, command } };
  const steps = action.steps.map((step) => ({ ...step, command: asWritten(step.command) }));
  return { ...module, env, action: { ...action, steps, services: command } };
}

function asWritten(command: string): string {
  const script = shellScriptOf(withoutScriptFile(command));
  return script === undefined ? command : script.prefix + script.text.trim();
}
