/** `skein exec --dry-run`: prints each command as a line of shell code. */
import type { InvocationSpec } from '../../../core/cell/spec/types.ts';
import {
  SCRIPT_VARIABLE,
  variablesOfItem,
  type ExecItem,
} from '../../../core/lib/paths/exec-item.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import type { CliIo } from '../../io.ts';
import { invocationSpecOf } from './invocation.ts';
import type { Job } from './session.ts';

/** Single quotes may not protect a value in a script that has any of these. */
const OTHER_QUOTING = /["`#]|<</;

export function printCommands(io: CliIo, { invocation, plan }: Job): void {
  const { items } = plan.local;
  // Only a node knows where a share is mounted, so such paths are printed as typed.
  const spec = invocationSpecOf({ ...invocation, shareInputs: [] }, items !== undefined, false);
  for (const item of items ?? [undefined]) io.stdout.writeData(`${commandLine(spec, item)}\n`);
}

function commandLine({ words, isShell }: InvocationSpec, item: ExecItem | undefined): string {
  const values = new Map(item && Object.entries(variablesOfItem(item)));
  const exports = new Set<string>();
  const withValues = (script: string): string => {
    const canQuote = !OTHER_QUOTING.test(script.replaceAll(SCRIPT_VARIABLE, ''));
    return script.replaceAll(SCRIPT_VARIABLE, (reference, name: string) => {
      const value = values.get(name);
      if (value === undefined) return reference;
      const quoted = shellQuote(value);
      if (canQuote || quoted === value) return quoted;
      exports.add(`export ${name}=${quoted}; `);
      return reference;
    });
  };
  const texts = words.map(({ pieces }) =>
    pieces.map((piece, at) => (at % 2 === 0 ? withValues(piece) : values.get(piece))).join(''),
  );
  return [...exports, (isShell ? texts : texts.map(shellQuote)).join(' ')].join('');
}
