/** What the earlier steps of a job leave for later ones: outputs, outcomes and variables. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { property } from '../../expression-text.ts';
import type { Notes } from '../../notes.ts';
import { Untranslatable } from '../../untranslatable.ts';
import { empty, unsupported } from './github-values.ts';
import { below, RESULTS } from './job-values.ts';
import {
  call,
  compared,
  constant,
  either,
  entryNamed,
  indexed,
  reference,
  textReference,
  UNKNOWN,
  type Known,
  type Term,
} from './term.ts';

export interface EarlierStep {
  /** The ID in the pipeline. */
  readonly id: string;
  /** The script of a `run` step, as written. */
  readonly script?: string;
  /** The outputs that are known without running the step. */
  readonly outputs?: ReadonlyMap<string, Term>;
  /** Whether the step may write any output. */
  readonly writesOutputs: boolean;
  readonly isConditional: boolean;
}

export class StepHistory {
  readonly #notes: Notes;
  readonly #steps = new Map<string, EarlierStep>();
  /** The values that earlier scripts write to `GITHUB_ENV`, by name. */
  readonly variables = new Map<string, Known>();
  /** The names that are assigned anywhere in those scripts. */
  readonly exported = new Set<string>();
  /** The pipeline IDs of the steps that a translated expression reads, and `*` if it reads all. */
  readonly referenced = new Set<string>();
  /** The IDs of the steps whose outcome is not known, because they became several steps. */
  readonly split = new Set<string>();

  constructor(notes: Notes) {
    this.#notes = notes;
  }

  add(id: string | undefined, step: EarlierStep): void {
    if (id !== undefined) this.#steps.set(id.toLowerCase(), step);
    if (!step.script?.includes('GITHUB_ENV')) return;
    for (const [name] of step.script.matchAll(/\b\w+(?==|<<)/g)) this.exported.add(name);
    for (const [name, known] of assignmentsIn(step.script, 'GITHUB_ENV'))
      this.variables.set(name, either(this.variables.get(name) ?? known, known));
  }

  /** Translates `job.status`, which needs an ID on every step. */
  status(): Term {
    const conclusions = indexed(indexed(this.resolve([]), undefined), constant('conclusion'));
    const tests = ['cancelled', 'failure'].flatMap((word) => [
      call('contains', conclusions, constant(word)),
      constant(word),
    ]);
    return call('case', ...tests, constant('success'));
  }

  resolve([name, written, output, ...rest]: readonly string[]): Term {
    if (name === undefined) {
      this.referenced.add('*');
      return reference('steps');
    }
    const step = this.#steps.get(name.toLowerCase());
    if (step === undefined)
      return empty(this.#notes, `steps.${name}`, 'no earlier step has that ID');
    const start = `steps.${step.id}`;
    const section = written?.toLowerCase();
    if ((section === 'outcome' || section === 'conclusion') && !this.split.has(step.id))
      return this.#outcome(step, section);
    if (section !== 'outputs' || (output === undefined && !step.writesOutputs))
      throw unsupported(['steps', name, ...(written === undefined ? [] : [written])].join('.'));
    if (output === undefined) return reference(`${start}.outputs`);
    const [, given] = entryNamed(step.outputs ?? [], output) ?? [];
    if (given !== undefined && step.isConditional) {
      const hasRun = compared(this.#outcome(step, 'outcome'), '==', constant('success'));
      return call('case', hasRun, given, constant(''));
    }
    if (given !== undefined) return given;
    if (!step.writesOutputs)
      throw new Untranslatable(
        `the action of step ${quote(name)} does not run, so nothing sets its output ${quote(output)}`,
        'write the value to "$GITHUB_OUTPUT" in a step',
      );
    const [, examples] =
      entryNamed(assignmentsIn(step.script ?? '', 'GITHUB_OUTPUT'), output) ?? [];
    return below(
      textReference(property(`${start}.outputs`, output), either(UNKNOWN, examples ?? UNKNOWN)),
      rest,
    );
  }

  #outcome({ id }: EarlierStep, section: string): Term {
    this.referenced.add(id);
    return textReference(`steps.${id}.${section}`, RESULTS);
  }
}

/**
 * Returns the names that a script may write to one of GitHub's files. A value is known only from a
 * line such as `echo "NAME=text" >> "$GITHUB_ENV"`.
 */
function assignmentsIn(script: string, file: string): ReadonlyMap<string, Known> {
  const literal = new RegExp(
    String.raw`^\s*echo (?:'(\w+)=([^']*)'|"(\w+)=([^"$\\\x60]*)"|(\w+)=([\w./:,+-]*)) *>> *"?\$\{?${file}\}?"?\s*$`,
  );
  const found = new Map<string, Known[]>();
  const add = (name: string, known: Known): void =>
    void getOrCreate(found, name, () => []).push(known);
  for (const line of script.split('\n')) {
    const [name, value] =
      literal
        .exec(line)
        ?.slice(1)
        .filter((group) => group !== undefined) ?? [];
    if (name !== undefined && !value!.includes('${{'))
      add(name, { values: [value!], origin: 'file' });
    else if (!/>> *"?\$\{?GITHUB_/.test(line) || line.includes(file))
      for (const [, other] of line.matchAll(/\b(\w+)(?:=|<<)/g)) add(other!, UNKNOWN);
  }
  return new Map(Array.from(found, ([name, all]) => [name, either(...all)]));
}
