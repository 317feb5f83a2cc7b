/**
 * A user reruns and resumes random runs of a chain, and follows the advice of each refusal. The oracle
 * is a list of what has succeeded, and knows nothing about chains.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { waitModule } from '../../../../sim/workload/waits.ts';
import type { ModuleSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import type { ModuleRecord, RunRecord } from '../../../../src/core/cell/state/state.ts';
import { plainValue } from '../../../../src/core/lib/values/output-values.ts';
import { failed, module, succeeded } from '../../../core/cell/support/cells.ts';
import { list, over, valueOf } from '../../../core/cell/support/foreach-cells.ts';
import { byTier } from '../../../support/tiers.ts';
import { Chain, type Form, FORMS } from './support/chain.ts';

/** Items with this prefix have the same display name. */
const LONG_PREFIX = `https://billing.example.com/${'invoices/'.repeat(10)}`;

/** The first module of every pipeline is `list`, which outputs the computed list. */
interface Sketch {
  readonly name: string;
  readonly kind: 'plain' | 'literal' | 'computed' | 'gate';
  readonly needs: readonly string[];
  readonly effectful: boolean;
  readonly continueOnError: boolean;
  readonly hasOutputs: boolean;
}

/** What a run was submitted with. */
interface Submitted {
  readonly modules: readonly Sketch[];
  /** The values of every literal list. */
  readonly items: readonly string[];
}

interface Command extends Submitted {
  readonly how: 'failed' | 'resume';
  readonly run: number;
  readonly rerun: readonly string[];
  readonly reuse: readonly string[];
}

const rarely = fc.nat(3).map((value) => value === 3);

const drawnModules = fc.record({
  kind: fc.constantFrom('plain', 'literal', 'computed', 'gate'),
  needs: fc.subarray([0, 1, 2]),
  effectful: fc.boolean(),
  continueOnError: rarely,
  hasOutputs: fc.boolean(),
});

/** An item is lost only after several runs, so half of the pipelines have just a list of effects. */
const invoices = fc.constantFrom('literal', 'computed').map((kind) => {
  const flags = { continueOnError: false, hasOutputs: true };
  return [
    { kind: 'plain' as const, needs: [], effectful: false, ...flags },
    { kind, needs: [0], effectful: true, ...flags },
  ];
});

const pipelines = fc
  .oneof(invoices, fc.array(drawnModules, { minLength: 1, maxLength: 4, size: 'max' }))
  .map((drawn): Sketch[] => {
    const gate = drawn.findIndex(({ kind }) => kind === 'gate');
    const nameAt = (at: number): string => (at === gate ? 'gate' : `m${at}`);
    const modules = drawn.map((one, at): Sketch => {
      const kind = one.kind === 'gate' && at !== gate ? 'plain' : one.kind;
      const needs = one.needs.filter((need) => need < at).map(nameAt);
      return {
        ...one,
        name: nameAt(at),
        kind,
        needs: kind === 'computed' ? ['list', ...needs] : needs,
      };
    });
    const flags = { effectful: false, continueOnError: false, hasOutputs: true };
    return [{ name: 'list', kind: 'plain', needs: [], ...flags }, ...modules];
  });

/** A number that selects a run or a module is taken modulo their count. */
const steps = fc.record({
  how: fc.constantFrom('failed', 'resume', 'resume'),
  /** It counts back from the newest run. */
  run: fc.oneof({ arbitrary: fc.constant(0), weight: 2 }, fc.nat(5)),
  items: fc.shuffledSubarray(['a', 'b', 'c'], { minLength: 1 }),
  only: fc.oneof({ arbitrary: fc.constant(null), weight: 3 }, fc.nat(4)),
  rerun: fc.constantFrom(null, null, null, 0, 0, 1, 1, 2, 3, 4),
  /** Whether each execution fails, in turn. */
  failures: fc.array(fc.constantFrom(false, false, true), { minLength: 5, maxLength: 5 }),
  isCancelled: fc.nat(9).map((value) => value === 9),
  /** Which command of a refusal the user runs. */
  advice: fc.nat(1),
});
type Step = typeof steps extends fc.Arbitrary<infer T> ? T : never;

function specsOf({ modules, items }: Submitted): ModuleSpec[] {
  return modules.map(({ name, kind, effectful, continueOnError, ...sketch }) => {
    const needs = sketch.needs.map((need) => modules.findIndex((one) => one.name === need));
    if (kind === 'gate') return waitModule(name, needs);
    const source = kind === 'literal' ? list(...items) : valueOf(0);
    return module(name, needs, {
      effectful,
      ...(continueOnError && { continueOnError }),
      ...(kind !== 'plain' && over(source, { failFast: false })),
    });
  });
}

/** Returns a module with everything that it depends on, as `--only` does. */
function upstreamOf(modules: readonly Sketch[], name: string): Sketch[] {
  const names = new Set([name]);
  for (const one of modules.toReversed())
    if (names.has(one.name)) for (const need of one.needs) names.add(need);
  return modules.filter((one) => names.has(one.name));
}

class User {
  readonly #chain: Chain;
  readonly #pipeline: readonly Sketch[];
  readonly #prefix: string;
  readonly #runs = new Map<number, Submitted>();
  /** The oracle: for each module, the work that must not start again. */
  readonly #done = new Map<string, Set<string>>();
  readonly #history: string[] = [];

  constructor(form: Form, pipeline: readonly Sketch[], prefix: string) {
    this.#chain = Chain.inForm(form);
    this.#pipeline = pipeline;
    this.#prefix = prefix;
    this.#history.push(`${form} form`, ...pipeline.slice(1).map((one) => JSON.stringify(one)));
    for (const { name } of pipeline) this.#done.set(name, new Set());
  }

  take(step: Step): void {
    const all = this.#pipeline;
    const items = step.items.map((item) => this.#prefix + item);
    const runs = [...this.#runs.keys()].toReversed();
    if (runs.length === 0) {
      const run = this.#chain.submit(specsOf({ modules: all, items }));
      this.#runs.set(run, { modules: all, items });
      return this.#finish(run, step, items);
    }
    const modules = step.only === null ? all : upstreamOf(all, all[step.only % all.length]!.name);
    const rerun = step.rerun === null ? [] : [modules[step.rerun % modules.length]!.name];
    const run = runs[step.run % runs.length]!;
    const command = { how: step.how, run, modules, items, rerun, reuse: [] };
    let result = this.#send(command);
    if (typeof result === 'string') result = this.#follow(result, command, step.advice);
    if (typeof result === 'number') this.#finish(result, step, items);
  }

  /** Runs a command that a refusal names. One with `--module` is never refused, so it is left out. */
  #follow(
    refusal: string,
    refused: Command,
    choice: number,
    causes: string[] = [],
  ): number | string {
    const [cause = ''] = /already succeeded|not have that result|is not reused/.exec(refusal) ?? [];
    assert.ok(!causes.includes(cause), `the advice was refused too:\n${this.#history.join('\n')}`);
    const advised = [
      ...refusal.matchAll(/`skein (?:runs rerun (\w+) --failed|run FILE --resume (\w+)([^`]*))`/g),
    ];
    if (advised.length === 0) return refusal;
    const [, rerunId, resumeId, options = ''] = advised[choice % advised.length]!;
    const named = (option: string): string[] =>
      Array.from(options.matchAll(RegExp(`${option} (\\w+)`, 'g')), ([, name]) => name!);
    const command: Command = {
      // After `--failed`, the user's file is the one that the refused run was submitted with.
      ...(refused.how === 'failed' ? this.#runs.get(refused.run)! : refused),
      how: rerunId === undefined ? 'resume' : 'failed',
      run: [...this.#runs.keys()].find((run) => this.#chain.id(run) === (rerunId ?? resumeId))!,
      rerun: named('--rerun'),
      reuse: named('--reuse'),
    };
    const result = this.#send(command);
    if (typeof result === 'number') return result;
    // A changed file can have another obstacle, but a refusal without a known cause is a dead end.
    return this.#follow(result, command, choice, [...causes, cause, '']);
  }

  /** Returns the new run, or the refusal. */
  #send(command: Command): number | string {
    const { how, run, modules, items, rerun, reuse } = command;
    const details = {
      modules: modules.map(({ name }) => name),
      items: items.map((item) => item.at(-1)),
      rerun,
      reuse,
    };
    this.#history.push(
      `${how} ${this.#chain.id(run)} ${how === 'resume' ? JSON.stringify(details) : ''}`,
    );
    let created: number;
    try {
      created = how === 'failed' ? this.#chain.failed(run) : this.#resume(command);
    } catch (error) {
      const { message } = error as Error;
      if (!/^(RUN_\w+|REQUEST_INVALID): /.test(message)) throw error;
      this.#history.push(`  ${message}`);
      return message;
    }
    this.#runs.set(created, this.#runs.get(this.#record(created).rerunOf) ?? command);
    if (how === 'resume') for (const name of rerun) this.#done.get(name)!.clear();
    else if (this.#record(created).rerunOf === run) this.#allowRepeatsBehindFailures(run);
    return created;
  }

  /** `--failed` runs the successes of the named run again if they follow a failure and have no approval. */
  #allowRepeatsBehindFailures(run: number): void {
    const { modules } = this.#runs.get(run)!;
    const hasFailed = ({ name }: Sketch): boolean =>
      this.#workOf(run, name).some(({ phase }) => phase !== 'succeeded');
    for (const { name } of modules) {
      const upstream = upstreamOf(modules, name).filter((one) => one.name !== name);
      if (this.#isApproved(name) || !upstream.some(hasFailed)) continue;
      const items = this.#workOf(run, name)
        .filter(({ phase }) => phase === 'succeeded')
        .map((record) => this.#itemOf(record));
      const done = this.#done.get(name)!;
      for (const work of done)
        if (items.includes((JSON.parse(work) as [string])[0])) done.delete(work);
    }
  }

  /** Lists the successes of the earlier run, as the CLI does. */
  #resume(command: Command): number {
    const { run, modules, items, rerun, reuse } = command;
    const entries = modules.flatMap(({ name, kind }, at) => {
      const earlier = this.#runs.get(run)!.modules.findIndex((one) => one.name === name);
      const successes = this.#workOf(run, name).filter(({ phase }) => phase === 'succeeded');
      if (successes.length === 0 || rerun.includes(name)) return [];
      const indexes = items.map(
        (item) => (successes.find((one) => this.#itemOf(one) === item)?.item ?? -1) + 1,
      );
      const forced = reuse.includes(name);
      return { module: at, earlier, forced, ...(kind === 'literal' && { items: indexes }) };
    });
    const repeated = modules.flatMap(({ name }, at) => (rerun.includes(name) ? at : []));
    return this.#chain.resume(run, specsOf(command), entries, { repeated });
  }

  /** @param computed What `list` outputs if it runs. */
  #finish(run: number, { failures, isCancelled }: Step, computed: readonly string[]): void {
    const chain = this.#chain;
    this.#history.push(`  run ${chain.id(run)}${isCancelled ? ' is cancelled' : ''}`);
    if (isCancelled) chain.cell.apply({ type: 'cancel', run, reason: '' });
    let count = 0;
    const outcomeOf = (record: ModuleRecord): Outcome => {
      const sketch = this.#runs.get(run)!.modules[record.template]!;
      const fails = failures[count++ % failures.length]!;
      this.#started(record, sketch, fails);
      if (fails) return failed();
      if (sketch.name === 'list') return succeeded({ list: computed });
      return succeeded(sketch.hasOutputs ? { v: 1 } : {});
    };
    chain.execute(run, outcomeOf);
    if (!chain.approve(run)) return;
    this.#history.push('  approved');
    for (const { name } of this.#pipeline)
      if (this.#isApproved(name)) this.#done.get(name)!.clear();
    chain.execute(run, outcomeOf);
  }

  #started(record: ModuleRecord, { name, needs, effectful }: Sketch, fails: boolean): void {
    const item = this.#itemOf(record);
    this.#history.push(`  ${name} ${item.slice(-1)} ${fails ? 'fails' : 'succeeds'}`);
    const isApproved = this.#isApproved(name);
    if (!effectful && !isApproved) return;
    const inputs = needs
      .filter((need) => need !== 'list')
      .map((need) => this.#workOf(record.run.number, need).map(({ phase }) => phase));
    // Changed inputs allow a repeat, but not on an old approval.
    const work = JSON.stringify([item, isApproved ? [] : inputs]);
    const done = this.#done.get(name)!;
    assert.ok(!done.has(work), `a success was repeated:\n${this.#history.join('\n')}`);
    if (!fails) done.add(work);
  }

  #isApproved(name: string): boolean {
    return upstreamOf(this.#pipeline, name).some(({ kind }) => kind === 'gate');
  }

  /** Returns the record of a plain module, or those of its items. */
  #workOf(run: number, name: string): ModuleRecord[] {
    const { modules } = this.#runs.get(run)!;
    const at = modules.findIndex((one) => one.name === name);
    const hasItems = modules[at]?.kind === 'literal' || modules[at]?.kind === 'computed';
    return this.#record(run).modules.filter(
      ({ template, item }) => template === at && item >= 0 === hasItems,
    );
  }

  #itemOf({ run, template, item }: ModuleRecord): string {
    if (item === -1) return '';
    const { modules, items } = this.#runs.get(run.number)!;
    if (modules[template]!.kind === 'literal') return items[item]!;
    return (plainValue(run.modules[0]!.outcome!.values['list']!) as readonly string[])[item]!;
  }

  #record(run: number): RunRecord {
    return this.#chain.cell.state.runs.get(run)!;
  }
}

test('random reruns and resumes repeat no success unasked, and their advice works [both]', () => {
  const property = fc.property(
    fc.constantFrom(...FORMS),
    pipelines,
    fc.constantFrom('', LONG_PREFIX),
    fc.array(steps, { minLength: 4, maxLength: 9, size: 'max' }),
    (form, pipeline, prefix, taken) => {
      const user = new User(form, pipeline, prefix);
      for (const step of taken) user.take(step);
    },
  );
  fc.assert(property, { numRuns: byTier(12, 2000) });
});
