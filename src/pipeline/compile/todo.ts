/**
 * Replaces each module that has a `todo`, and every module behind it, with a command that fails and
 * says why. Even a clean-up module is replaced, because it would act on a failure that is not real.
 */
import { anyRequires } from '../../core/cell/spec/matching.ts';
import type { ModuleSpec, Requires } from '../../core/cell/spec/types.ts';
import { commaList, firstLines } from '../../core/text/list.ts';
import { singleQuote } from '../../core/text/shell-quote.ts';
import { FAILURE_CAUSE } from '../../records/actions.ts';
import { asTemplate } from '../expressions/renaming.ts';
import { DEFAULT_TIMEOUT_MS } from '../../core/cell/spec/policy.ts';
import type { PipelineModule } from '../model.ts';
import { quote } from '../text/problems.ts';
import { dependentsOf, reachable } from './dependents.ts';

/** A failure shows only the end of a log, so it lists no more entries than fit there. */
const SHOWN_MAX = 4;
const SHOWN_LENGTH_MAX = 400;

/** @param written The same modules as `modules`, before compilation. */
export function withTodos(
  modules: readonly ModuleSpec[],
  written: readonly PipelineModule[],
  warn: ((warning: string) => void) | undefined,
): readonly ModuleSpec[] {
  // A module that the parameters rule out holds back nothing.
  const unfinished = modules.flatMap(({ condition }, at) =>
    written[at]!.todo === undefined || condition?.under === 0 ? [] : [at],
  );
  if (written.every(({ todo, behindTodo }) => (todo ?? behindTodo) === undefined)) return modules;
  const causes = reachable(
    new Map(unfinished.map((at) => [at, modules[at]!.name])),
    // `needs` includes the modules of `after`.
    dependentsOf(modules, ({ needs }) => needs),
  );
  if (unfinished.length > 0) warn?.(warningOf(unfinished.map((at) => modules[at]!.name)));
  return modules.map((module, at) => {
    const { todo, behindTodo } = written[at]!;
    const cause = causes.get(at) ?? behindTodo;
    if (todo !== undefined) return failing(module, linesOf(todo));
    if (cause === undefined) return module;
    return failing(module, [
      `This module did not run, because ${quote(cause)} before it has a \`todo\`.`,
    ]);
  });
}

function warningOf(names: readonly string[]): string {
  return `these modules have a \`todo\`, and fail instead of running: ${commaList(names.map(quote), SHOWN_MAX)}`;
}

function linesOf(todo: readonly string[]): string[] {
  const lines = todo.map((entry) => `todo: ${entry.slice(0, SHOWN_LENGTH_MAX)}`);
  return [
    ...firstLines(lines, SHOWN_MAX),
    'This module needs your attention. Edit it in the pipeline file, then delete its `todo`.',
  ];
}

/** Keeps only what decides whether the module is due, and the items of a fixed list. */
function failing(module: ModuleSpec, lines: readonly string[]): ModuleSpec {
  const { name, needs, after, description, condition, foreach, itemNames, retry } = module;
  const words = lines.map((line) => singleQuote(line.toWellFormed().replaceAll('\0', '')));
  const source = foreach?.source.type === 'list' ? foreach.source : undefined;
  const losesItems = foreach !== undefined && source === undefined;
  return {
    name,
    needs,
    action: { type: 'run', command: `printf '%s\\n' ${words.join(' ')} >&2; exit 1` },
    env: { [FAILURE_CAUSE]: asTemplate(lines[0]!.toWellFormed().replaceAll(/\p{Cc}+/gu, ' ')) },
    requires: platformOf(module.requires),
    timeoutMs: DEFAULT_TIMEOUT_MS,
    retry: { ...retry, attempts: 1 },
    effectful: false,
    durationMs: 0,
    ...(after && { after }),
    ...(description !== undefined && { description }),
    // Without its items, a condition may not be computable, so only the statuses decide.
    ...(condition && { condition: losesItems ? { ...condition, open: false } : condition }),
    ...(source && itemNames && { itemNames }),
    ...(source && {
      foreach: {
        source: {
          ...source,
          ...(source.requires && { requires: source.requires.map(platformOf) }),
        },
        failFast: false,
        parallelMax: 0,
      },
    }),
  };
}

/** A module for another platform stays one that `--skip-unplaceable` skips. */
function platformOf({ os, arch }: Requires): Requires {
  return { ...anyRequires, os, arch };
}
