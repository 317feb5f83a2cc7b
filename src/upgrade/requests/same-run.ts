/** Decides whether two specifications ask for the same run, whichever versions compiled and stored them. */
import { LONG_LISTS_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { numberTypesText, withTools } from '../../core/cell/spec/python-number-types.ts';
import { shellScriptOf } from '../../core/cell/spec/shell/shell-script.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { equalBytes } from '../../core/lib/bytes.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { encodeSpecInSlices } from '../../protocol/spec-codec.ts';
import { changed } from '../../records/level.ts';
import { withoutScriptFile } from '../../records/script-file.ts';
import { decodeServices, encodeServices } from '../services/stored-services.ts';
import { withoutScript, withInvocationOf } from '../exec/stored-script.ts';
import { withoutConversions } from '../../core/cell/spec/lists/cell-conversions.ts';
import { submittedTaskOf } from '../../core/cell/spec/submitted-task.ts';
import { filesOfParam } from '../../core/cell/spec/files/files.ts';
import { firstReleaseForm, requestFingerprint } from './request-identity.ts';
import { withoutLongTexts } from './dropped-parts.ts';
import { asEarlierPartialRuns } from './partial-runs.ts';

/** Matches `shell: bash` in the text of a YAML or JSON pipeline. */
const SHELL_BASH = /\bshell["']?\s*:\s*["']?bash\b/;

/** Matches the end of a script file that is run by the shell of its `#!` line. */
const RUN_BY_SHELL_LINE = / -e (?:-o pipefail|\$\(.+ echo '-o pipefail'\)) "\$1"$/;

type Rewrite = (command: string) => string;

/** @param stored The run that the request key has created. */
export function* isSameRun(
  asked: RunSpec,
  stored: RunSpec,
  slice: Slice,
): Generator<undefined, boolean> {
  const [job, storedJob] = [jobIdentityOf(asked), jobIdentityOf(stored)];
  if (job !== undefined && storedJob !== undefined) return job === storedJob;
  if (!hasSameNumberTypes(asked, stored)) return false;
  if (yield* hasSameWork(asked, stored, slice)) return true;
  if (isFromNewerCompiler(stored)) return false;
  const modules = stored.modules.map((module, at) => withInvocationOf(asked.modules[at], module));
  if (modules.some((module, at) => module !== stored.modules[at]))
    return yield* hasSameWork(asked, { ...stored, modules }, slice);
  const earlier = asEarlierPartialRuns(asked, stored);
  return earlier !== undefined && (yield* hasSameWork(...earlier, slice));
}

function* hasSameWork(
  asked: RunSpec,
  stored: RunSpec,
  slice: Slice,
): Generator<undefined, boolean> {
  if (yield* isEqual(asked, stored, slice)) return true;
  // Up to level 5, a shell's `#!` line was stored as it is today under `shell: bash`. If the text is
  // the same, either spec may be the older one. Otherwise only the stored one may have that form.
  const hasSameText = asked.origin !== undefined && asked.origin.bundle === stored.origin?.bundle;
  if (!hasSameText && mayOverruleShellLines(stored)) return false;
  const earlier = withCommands(stored, hasSameText ? asWritten : asWrittenIfIgnored);
  const later = withCommands(asked, hasSameText ? asWritten : asWrittenIfShellLine);
  return yield* isEqual(later, earlier, slice);
}

/**
 * Describes a run of a task by its file's name, its own name and its input. The code is left out,
 * because a deployment may come between two deliveries of one request.
 */
function jobIdentityOf(spec: RunSpec): string | undefined {
  const task = submittedTaskOf(spec);
  if (task === undefined) return undefined;
  const source = task.foreach?.source;
  const input =
    source?.type === 'list'
      ? source.values
      : (filesOfParam(spec.params, 'input')?.cid ?? spec.params['input'] ?? 'undefined');
  return JSON.stringify([task.action.sourceName, task.name, input]);
}

/**
 * Whether a run shows that its author, and not an older version, may have had `#!` lines ignored.
 * Any other run is compared as at level 5, where `shell: bash` made no difference.
 */
function mayOverruleShellLines(spec: RunSpec): boolean {
  const { origin, bundles } = spec;
  const text = origin && bundles[origin.bundle];
  return isFromNewerCompiler(spec) || (typeof text === 'string' && SHELL_BASH.test(text));
}

/** Whether a run has a field that neither the compiler nor a cell of level 5 had. */
function isFromNewerCompiler({ given, keepsTypes }: RunSpec): boolean {
  return given !== undefined || keepsTypes === true;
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
    requestFingerprint(first) === requestFingerprint(second) &&
    equalBytes(
      yield* encodeSpecInSlices(firstReleaseForm(first), slice),
      yield* encodeSpecInSlices(firstReleaseForm(second), slice),
    )
  );
}

/** Removes what only some versions derive from the rest of a specification. */
function withoutDerived(given: RunSpec): RunSpec {
  const spec = withoutLongTexts(given);
  const written = spec.modules.map(withoutConversions).map(withoutScript);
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

/** Rewrites the commands of all modules, steps and services. */
function withCommands(spec: RunSpec, rewrite: Rewrite): RunSpec {
  return { ...spec, modules: spec.modules.map((module) => rewrittenModule(module, rewrite)) };
}

function rewrittenModule(module: ModuleSpec, rewrite: Rewrite): ModuleSpec {
  const { action } = module;
  if (action.type !== 'run' && action.type !== 'steps') return module;
  const stored = action.type === 'run' ? action.command : action.services;
  const own = decodeServices({ command: stored, env: module.env });
  const services = encodeServices(
    own.services.map((one) => ({ ...one, run: rewrite(one.run), ready: rewrite(one.ready) })),
  );
  const command = services.command + rewrite(own.command);
  const env = { ...own.env, ...services.env };
  if (action.type === 'run') return { ...module, env, action: { ...action, command } };
  const steps = action.steps.map((step) => ({ ...step, command: rewrite(step.command) }));
  return { ...module, env, action: { ...action, steps, services: command } };
}

/** Removes the shell code that makes a command obey its `#!` line. */
function asWritten(command: string): string {
  const script = shellScriptOf(withoutScriptFile(command));
  return script === undefined ? command : script.prefix + script.text.trim();
}

/** Works like `asWritten`, but leaves a command that obeys its `#!` line as it is. */
function asWrittenIfIgnored(command: string): string {
  const script = shellScriptOf(command);
  const isIgnored = script !== undefined && script.start === undefined && script.options === '';
  return isIgnored ? asWritten(command) : command;
}

/** Works like `asWritten`, but keeps a `shell` or another interpreter, which level 5 obeyed too. */
function asWrittenIfShellLine(command: string): string {
  const isScriptFile = withoutScriptFile(command) !== command;
  return isScriptFile && !RUN_BY_SHELL_LINE.test(command) ? command : asWritten(command);
}
