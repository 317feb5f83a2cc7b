/**
 * Reads the shell script that `skein exec` stored as the command of its modules up to 0.7.0. At level
 * 5 that script was all that a run had. Since level 6, nodes run the module's `invocation` instead.
 */
import { ITEM_PATHS_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { usesItemPaths } from '../../core/cell/spec/files/item-files.ts';
import { withTools } from '../../core/cell/spec/python-number-types.ts';
import { commandOfInvocation } from '../../core/cell/spec/shell/invocation-command.ts';
import type { ModuleSpec } from '../../core/cell/spec/types.ts';
import { firstSingleQuoted } from '../../core/text/shell-quote.ts';
import { scriptOfInvocation } from './invocation-script.ts';

/** The command's directory follows this text. */
const SCRIPT_START = 'set +e; skein_work=$PWD\nmkdir -p ';

/** Returns the directory in which the script starts its command, or undefined for any other module. */
export function directoryOfScript({ action }: ModuleSpec): string | undefined {
  if (action.type !== 'run' || !action.command.startsWith(SCRIPT_START)) return undefined;
  return firstSingleQuoted(action.command.slice(SCRIPT_START.length));
}

/** Returns a module as `skein exec` compiles it today: without the script and its variables. */
export function withoutScript(module: ModuleSpec): ModuleSpec {
  const { invocation } = module;
  if (invocation === undefined || directoryOfScript(module) === undefined) return module;
  const { EXEC_ITEM: _item, EXEC_FILE: _file, ...env } = module.env;
  const action = { type: 'run', command: commandOfInvocation(invocation) } as const;
  const plain = { ...module, env, action };
  if (usesItemPaths(plain)) return plain;
  return withTools(plain, ({ [ITEM_PATHS_TOOL]: _range, ...tools }) => tools);
}

/** Gives a stored module the invocation of `asked`, if it has only the script of that invocation. */
export function withInvocationOf(asked: ModuleSpec | undefined, stored: ModuleSpec): ModuleSpec {
  const { action, env } = stored;
  const invocation = asked?.invocation;
  if (invocation === undefined || stored.invocation !== undefined || action.type !== 'run')
    return stored;
  const kind = 'EXEC_FILE' in env ? 'files' : 'EXEC_ITEM' in env ? 'values' : 'command';
  return action.command === scriptOfInvocation(invocation, kind)
    ? { ...stored, invocation }
    : stored;
}
