/** Notes on a module's result that an expression may not have reached the program that it was for. */
import { scanShell } from '../../pipeline/shell/scanner.ts';
import type { ModuleSpec } from '../../records/module.ts';
import { withoutScriptFile } from '../../records/script-file.ts';
import { decodeServices } from '../../upgrade/services/stored-services.ts';

/**
 * Returns the note for a command and its services, or ''. The compiler warns too, but nobody sees
 * that if the run comes from the HTTP API or a trigger.
 */
export function unexpandedRemark({ action, env }: ModuleSpec): string {
  if (action.type !== 'run' || env['SKEIN_EXPR_1'] === undefined) return '';
  const { command, services } = decodeServices({ command: action.command, env });
  const scripts = [command, ...services.flatMap(({ run, ready }) => [run, ready])];
  for (const script of scripts.map(withoutScriptFile)) {
    const ends = new Map<number, number>();
    const blanked = script.replaceAll(/\$\{SKEIN_EXPR_\d+\}/g, ({ length }, start: number) => {
      ends.set(start, start + length);
      return '_'.repeat(length);
    });
    const [found] = scanShell(blanked, ends).unexpanded;
    if (found === undefined) continue;
    const text = script.slice(found.start, found.end);
    return `${env[text.slice(2, -1)] ?? 'an expression'} is quoted, so it stayed the text ${text} unless another shell expanded it`;
  }
  return '';
}
