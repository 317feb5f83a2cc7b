/** Collects the modules of an imported workflow, and derives their `needs`, `after` and `if`. */
import { SkeinError } from '../../errors.ts';
import { hasExpression } from '../../pipeline/expressions/syntax.ts';
import { isModuleName } from '../../pipeline/fields/module/name.ts';
import { NAME_LENGTH_MAX, PIPELINE_MODULES_MAX } from '../../pipeline/limits.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { and, conditionText, opaque, partsOf, type Condition } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import type { Notes } from '../notes.ts';
import { succeededIn } from './comparisons.ts';

/** The steps charged against the pipeline's work limit for each dependency or `todo` entry. */
const STEPS_PER_ENTRY = 50;

/** When a module runs. */
export interface Position {
  readonly name: string;
  /** The modules that must have ended. */
  readonly after: readonly string[];
  readonly guard: Condition;
  /** Whether it also runs in a cancelled run, as exit handlers do. */
  readonly isCleanup: boolean;
  /** Whether the workflow may succeed although the module fails. */
  readonly mayFail: boolean;
}

interface Module extends Position {
  readonly todo: Set<string>;
  /** Returns its other keys. It is called last, when it is known which outputs are read. */
  readonly body: () => Draft;
}

export class Modules {
  readonly #notes: Notes;
  readonly #all: Module[] = [];
  /** The number of modules that asked for each name. */
  readonly #names = new Map<string, number>();
  /** The `needs` of the modules whose success implies that all modules before them succeeded. */
  readonly #plain = new Map<string, readonly string[]>();

  constructor(notes: Notes) {
    this.#notes = notes;
  }

  /** Adds a module, and returns its unique name. */
  add({ name: wanted, after, guard, isCleanup, mayFail }: Position, body: () => Draft): string {
    if (this.#all.length >= PIPELINE_MODULES_MAX)
      throw new SkeinError(
        'PIPELINE_INVALID',
        `The workflow has more than ${PIPELINE_MODULES_MAX} tasks after its templates are expanded`,
      );
    chargePipeline(
      after.length * STEPS_PER_ENTRY + conditionText(guard).length,
      'expanding its templates',
    );
    const cleaned = wanted.replaceAll(/[^\w./-]+|\.{2,}/g, '-').slice(0, NAME_LENGTH_MAX - 10);
    const base = isModuleName(cleaned) ? cleaned : `_${cleaned}`;
    const count = (this.#names.get(base) ?? 0) + 1;
    this.#names.set(base, count);
    const name = count === 1 ? base : `${base}+${count}`;
    this.#all.push({ name, after, guard, isCleanup, mayFail, body, todo: new Set() });
    return name;
  }

  /**
   * Calls `translate`. What needs attention meanwhile goes into the `todo` of all modules that it
   * adds, unless a nested call has found a narrower place.
   */
  covering<T>(translate: () => T): T {
    const start = this.#all.length;
    const [result, reasons] = this.#notes.during(translate);
    if (reasons.length === 0) return result;
    const added = this.#all.slice(start);
    chargePipeline(reasons.length * added.length * STEPS_PER_ENTRY, 'expanding its templates');
    for (const reason of reasons)
      if (!added.some(({ todo }) => todo.has(reason)))
        for (const { todo } of added) todo.add(reason);
    return result;
  }

  toDraft(): Draft {
    const draft = new Draft();
    for (const module of this.#all) draft.set(module.name, this.#draftOf(module));
    return draft;
  }

  #draftOf({ name, after, guard, isCleanup, mayFail, todo, body }: Module): Draft {
    const keys = body();
    const needs = new Set([...modulesIn(conditionText(guard)), ...modulesReadBy(keys)]);
    const operands = partsOf(guard, '&&');
    const succeeded = operands.flatMap((each) => succeededIn(each) ?? []);
    const isPlain = !isCleanup && this.#impliesSuccess(succeeded, needs);
    if (isPlain) this.#plain.set(name, [...needs]);
    const condition = isPlain
      ? and(...operands.filter((each) => succeededIn(each) === undefined))
      : and(opaque(isCleanup ? 'always()' : '!cancelled()'), guard);
    return new Draft()
      .set('todo', [...todo])
      .set('needs', [...needs])
      .set(
        'after',
        [...new Set(after)].filter((each) => !needs.has(each)),
      )
      .set('if', condition === true ? undefined : condition && condition.text)
      .set('continue-on-error', mayFail || undefined)
      .append(keys);
  }

  /** Whether the success of some modules is the same as `success()` for all of `needs`. */
  #impliesSuccess(succeeded: readonly string[], needs: ReadonlySet<string>): boolean {
    if (!succeeded.every((name) => this.#plain.has(name))) return false;
    const implied = new Set(succeeded);
    const open = new Set(needs);
    for (const name of implied) {
      open.delete(name);
      if (open.size === 0) break;
      const earlier = this.#plain.get(name)!;
      chargePipeline(1 + earlier.length, 'combining its conditions');
      for (const each of earlier) implied.add(each);
    }
    return open.size === 0;
  }
}

function modulesIn(expression: string): string[] {
  const found = expression.matchAll(/(?<![\w.-])needs(?:\.([\w-]+)|\['([^']+)'\])|'[^']*'/g);
  return [...found].flatMap(([, plain, quoted]) => plain ?? quoted ?? []);
}

function modulesReadBy(value: unknown): string[] {
  if (value instanceof Draft) return value.values.flatMap(modulesReadBy);
  if (typeof value === 'object' && value !== null)
    return Object.values(value).flatMap(modulesReadBy);
  if (typeof value !== 'string' || !hasExpression(value)) return [];
  const found = value.matchAll(/\$\{\{((?:'[^']*'|[^'}])*)\}\}/g);
  return [...found].flatMap(([, expression]) => modulesIn(expression!));
}
