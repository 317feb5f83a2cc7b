/** Refuses a compiled command in which an expression would not reach the program that it is for. */
import { SkeinError } from '../../errors.ts';
import { scanShell } from '../../pipeline/shell/scanner.ts';
import type { ModuleSpec } from '../../records/module.ts';
import { withoutScriptFile } from '../../records/script-file.ts';
import { decodeServices } from '../../upgrade/services/stored-services.ts';

/**
 * The compiler refuses such a command too, but a trigger or the HTTP API can supply a compiled run.
 * @throws SkeinError MODULE_SPAWN
 */
export function refuseUnexpanded({ action, env }: ModuleSpec): void {
  if (action.type !== 'run' || env['SKEIN_EXPR_1'] === undefined) return;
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
    throw new SkeinError(
      'MODULE_SPAWN',
      `${env[text.slice(2, -1)] ?? 'an expression'} is quoted, so it would not be expanded; move it to \`env\`, and read that variable in the script`,
    );
  }
}
