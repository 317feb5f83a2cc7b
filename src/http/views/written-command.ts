/** Recovers the text that a pipeline's author wrote from the compiled command of a module. */
import type { InvocationSpec, ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { execCommandOf } from '../../core/cell/state/names/exec-names.ts';
import { withoutScriptFile } from '../../records/script-file.ts';
import { describeSteps } from '../../records/steps.ts';
import { decodeServices, splitDirectory } from '../../upgrade/services/stored-services.ts';
import { placeholderVariables, SCRIPT_VARIABLE } from '../../core/lib/paths/exec-item.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';

type Variables = Readonly<Record<string, string>>;

/** Matches the command that sets the options of a `#!` line. */
const LINE_OPTIONS = /^set [-+\w ]+; (?=#!)/;

interface WrittenCommand {
  readonly written?: string;
  readonly workingDirectory?: string;
  readonly services?: { name: string; command: string }[];
}

/** Returns an empty object for a module that does not run shell commands. */
export function writtenCommand({ action, env, wait }: ModuleSpec): WrittenCommand {
  if (wait !== undefined || (action.type !== 'run' && action.type !== 'steps')) return {};
  const stored = action.type === 'run' ? action.command : action.services;
  const { command, services } = decodeServices({ command: stored, env });
  const own = asWritten(command, env);
  const writtenServices = services.map(({ name, run }) => ({
    name,
    command: asWritten(run, env).command,
  }));
  if (action.type === 'run')
    return {
      written: own.command,
      ...(own.directory !== '' && { workingDirectory: own.directory }),
      services: writtenServices,
    };
  const steps = action.steps.map((step) => {
    const { directory, command: text } = asWritten(step.command, step.expressions);
    const setting = directory === '' ? '' : `#   working-directory: ${directory}\n`;
    return { ...step, command: setting + text, expressions: {} };
  });
  return { written: describeSteps({ ...action, steps }), services: writtenServices };
}

const placeholders: ReadonlyMap<string, string> = new Map(
  Object.entries(placeholderVariables).map(([placeholder, variable]) => [variable, placeholder]),
);

/** Returns the user's command as `written`, if the module belongs to a run of `skein exec`. */
export function execCommandField(spec: RunSpec, { invocation }: ModuleSpec): { written?: string } {
  // A stored run of `skein exec` may have no invocation.
  const written = invocation === undefined ? execCommandOf(spec) : typedCommand(invocation);
  return written === undefined ? {} : { written };
}

/** Returns the whole command of `skein exec`, with its placeholders. */
function typedCommand({ words, isShell }: InvocationSpec): string {
  const placeholderOf = (name: string): string => placeholders.get(name) ?? `$${name}`;
  const textOf = (piece: string): string => {
    const text = piece.replaceAll(SCRIPT_VARIABLE, (_all, name: string) => placeholderOf(name));
    return isShell || text === '' ? text : shellQuote(text);
  };
  const typed = words.map(({ pieces }) =>
    pieces.map((piece, at) => (at % 2 === 0 ? textOf(piece) : placeholderOf(piece))).join(''),
  );
  return typed.map((word) => word || "''").join(' ');
}

function asWritten(stored: string, expressions: Variables): { directory: string; command: string } {
  const { directory, command } = splitDirectory(stored);
  const restore = (text: string): string =>
    text.replaceAll(
      /\$\{(SKEIN_EXPR_\d+)\}/g,
      (reference, name: string) => expressions[name] ?? reference,
    );
  const script = withoutScriptFile(command).replace(LINE_OPTIONS, '');
  return { directory: restore(directory), command: restore(script) };
}
