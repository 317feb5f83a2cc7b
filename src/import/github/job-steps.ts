/** Translates the `steps` and `outputs` of a GitHub Actions job into those of a module. */
import { stringify } from 'yaml';
import { NAME_LENGTH_MAX } from '../../pipeline/limits.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { isReserved } from '../../pipeline/text/map-reader.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { Draft } from '../draft.ts';
import { allOf } from '../expression-text.ts';
import { oneLine } from '../notes.ts';
import {
  at,
  has,
  markRead,
  readEntries,
  subtreeText,
  textOf,
  yamlValueOf,
  type YamlValue,
} from '../yaml-access.ts';
import { ModuleAdditions, type ActionCommand } from './action-use.ts';
import { ActionCall, type ActionWorkflow } from './actions/action-call.ts';
import { translateAction } from './actions/actions.ts';
import { inlined, pipelineTerm, type Term } from './expressions/term.ts';
import { templateOf } from './expressions/translate.ts';
import { reportSystemChanges } from './jobs/system-changes.ts';
import { DEFAULT_SHELL, readScript, readShell } from './step-script.ts';
import { SHOWN_CONTEXTS, type JobScope } from './workflow-scope.ts';

/** The `todo` of steps that the parameters can rule out, and the condition that one may run. */
export interface ConditionalTodo {
  readonly reasons: readonly string[];
  readonly condition: string;
}

interface JobSteps {
  readonly todo: ConditionalTodo;
  /** At least one step. */
  readonly steps: Draft[];
  readonly outputValues: Record<string, string> | false;
  readonly module: ModuleAdditions;
  /** The module's `shell`. */
  readonly shell: string;
}

/** A step of the workflow, translated. */
interface Step {
  readonly id: string;
  readonly hasOwnId: boolean;
  readonly name: string | undefined;
  readonly comments: readonly string[];
  readonly condition: string | undefined;
  /** The part of the condition that is decided at submission, or ''. */
  readonly precondition: string;
  readonly commands: readonly ActionCommand[];
  readonly env: Readonly<Record<string, string>>;
  readonly tolerance?: YamlValue | undefined;
  readonly timeout?: YamlValue | undefined;
}

const SHOWN = { contexts: SHOWN_CONTEXTS };
const NO_COMMAND: ActionCommand = { run: 'true', shell: 'sh' };

/** Use it after the job's `env` is translated. The caller reports the keys that stay unread. */
export class StepsReader {
  readonly #scope: JobScope;
  readonly #workflow: ActionWorkflow;
  readonly #module = new ModuleAdditions();
  readonly #ids = new Set<string>();
  readonly #shell: string;
  readonly #directory: InputNode | undefined;

  constructor(scope: JobScope, workflow: ActionWorkflow, isWindows: boolean) {
    this.#scope = scope;
    this.#workflow = workflow;
    const shell = this.#default('shell');
    const usual = isWindows ? 'pwsh' : has(scope.job, 'container') ? 'sh' : DEFAULT_SHELL;
    this.#shell = (shell && readShell(shell, scope)) ?? usual;
    this.#directory = this.#default('working-directory');
  }

  #default(key: string): InputNode | undefined {
    const [own, shared] = [this.#scope.job, this.#workflow.root].map((node) =>
      at(node, 'defaults', 'run', key),
    );
    return own ?? shared;
  }

  /** @param isUnprotected Whether the job expects a disposable machine, but runs on the node. */
  read(isUnprotected: boolean): JobSteps {
    const { job, notes, history } = this.#scope;
    const list = at(job, 'steps');
    if (list?.kind !== 'list' || list.items.length === 0)
      notes.attention(
        markRead(list) ?? job,
        'the job has no list of steps',
        'write its commands under `steps`',
      );
    const nodes = list?.kind === 'list' ? list.items : [];
    const steps = nodes.map((node, index) => {
      const [step, reasons] = notes.during(() => this.#step(node, index, isUnprotected));
      const isLost = reasons.length > 0 && step.commands.length === 0;
      const original = isLost
        ? stringify([yamlValueOf(node)], { lineWidth: 0 })
            .trimEnd()
            .split('\n')
        : [];
      return {
        ...step,
        reasons,
        above: [...this.#workflow.sources.comments.of(node), ...original],
      };
    });
    const outputValues = this.#outputs(steps);
    const drafts = steps.flatMap((step) => {
      const isRead =
        history.referenced.has(step.id) || (step.hasOwnId && history.referenced.has('*'));
      const commands = step.commands.length === 0 && isRead ? [NO_COMMAND] : step.commands;
      return [new Draft().comment(...step.above), ...this.#drafts({ ...step, commands })];
    });
    for (const step of this.#module.finalSteps)
      drafts.push(
        Object.entries(step).reduce((draft, [key, value]) => draft.set(key, value), new Draft()),
      );
    if (!drafts.some((draft) => draft.get('run'))) drafts.push(new Draft().set('run', 'exit 0'));
    const todo = conditionalTodo(steps);
    return { steps: drafts, outputValues, module: this.#module, shell: this.#shell, todo };
  }

  #step(node: InputNode, index: number, isUnprotected: boolean): Step {
    const { notes, history } = this.#scope;
    const { step: scope, module: job } = this.#scope.nextStep();
    const [run, uses, ifNode, idNode] = ['run', 'uses', 'if', 'id'].map((key) => at(node, key));
    const id = this.#id(idNode, index);
    const env = scope.env(at(node, 'env'));
    const translated = ifNode && scope.condition(ifNode);
    const isUnknown = ifNode !== undefined && translated === undefined;
    const known = translated?.text === 'true' ? undefined : translated?.text;
    const condition = isUnknown ? 'always()' : known;
    const earlier = { id, isConditional: condition !== undefined };
    const head = {
      id,
      hasOwnId: idNode !== undefined,
      name: nameOf(at(node, 'name'), scope),
      comments: isUnknown ? [`if: ${oneLine(subtreeText(ifNode))}`] : [],
      condition,
      precondition: allOf(translated ? decidedParts(translated) : []),
      env: { ...this.#continuousIntegration(), ...env },
      ...settingsOf(node, scope),
    };
    const action = textOf(uses);
    if (run !== undefined && uses === undefined) {
      if (isUnprotected) reportSystemChanges(run, scope);
      const commands = [this.#command(node, run, scope)];
      history.add(textOf(idNode), { ...earlier, script: textOf(run) ?? '', writesOutputs: true });
      return { ...head, commands };
    }
    if (run !== undefined || action === undefined) {
      notes.attention(
        markRead(node),
        'a step needs either `run` or `uses`',
        'write its command under `run`',
      );
      history.add(textOf(idNode), { ...earlier, writesOutputs: true });
      return { ...head, commands: [{ run: 'exit 1' }] };
    }
    const use = { uses: action, step: node, index, condition, scope, job, module: this.#module };
    const call = new ActionCall(use, this.#workflow);
    const { commands = [], outputs = {}, writesOutputs = false } = translateAction(call);
    if (commands.length > 1) history.split.add(id);
    history.add(textOf(idNode), {
      ...earlier,
      outputs: new Map(Object.entries(outputs).map(([name, text]) => [name, pipelineTerm(text)])),
      writesOutputs: writesOutputs && commands.length > 0,
    });
    return { ...head, commands };
  }

  /** Returns the step's own ID, or one that is used only if an expression needs it. */
  #id(node: InputNode | undefined, index: number): string {
    const own = textOf(node) ?? '';
    const isValid = /^[A-Za-z_][\w-]*$/.test(own) && !this.#ids.has(own.toLowerCase());
    if (node !== undefined && !isValid)
      this.#scope.notes.attention(
        markRead(node),
        `the step ID ${quote(own)} is invalid or not unique`,
        'choose another ID',
      );
    let id = isValid && own.length <= NAME_LENGTH_MAX && !isReserved(own) ? own : `_${index + 1}`;
    while (this.#ids.has(id.toLowerCase())) id += '_';
    this.#ids.add(id.toLowerCase());
    return id;
  }

  /** Skein sets `CI=true` after the module's variables, so another value is set on each step. */
  #continuousIntegration(): Record<string, string> {
    const term = this.#scope.variable('CI');
    if (term === undefined || term.text === "'true'" || this.#scope.history.variables.has('CI'))
      return {};
    return { CI: templateOf([inlined(term)]) };
  }

  #command(step: InputNode, run: InputNode, scope: JobScope): ActionCommand {
    const shell = at(step, 'shell');
    const directory = at(step, 'working-directory') ?? this.#directory;
    const workingDirectory = directory && scope.template(directory, SHOWN);
    const script = readScript(run, (shell && readShell(shell, scope)) ?? this.#shell, scope);
    return { ...script, ...(workingDirectory?.trim() ? { workingDirectory } : {}) };
  }

  #outputs(steps: readonly Step[]): JobSteps['outputValues'] {
    const { job, notes } = this.#scope;
    const node = at(job, 'outputs');
    if (node !== undefined && node.kind !== 'map')
      notes.attention(
        markRead(node),
        '`outputs` is not a map',
        'list each value under `output-values`',
      );
    const scope = this.#scope.nextStep().step;
    const contexts = SHOWN_CONTEXTS.filter((name) => name !== 'hashFiles');
    const values = readEntries(node).map(({ key, value }): [string, string] => [
      key,
      scope.template(value, { contexts }) ?? '',
    ]);
    // Without `output-values`, the outputs of all steps would be the module's, with lower limits.
    const setsOutputs = steps.some(({ hasOwnId, commands }) =>
      commands.some(({ run }) => hasOwnId || run.includes('GITHUB_OUTPUT')),
    );
    return values.length === 0 && setsOutputs ? false : Object.fromEntries(values);
  }

  #drafts(step: Step): Draft[] {
    const { referenced } = this.#scope.history;
    return step.commands.map(({ name, run, shell = 'bash', env, workingDirectory }, index) => {
      const isLast = index === step.commands.length - 1;
      const hasId = referenced.has('*') || (isLast && (step.hasOwnId || referenced.has(step.id)));
      return new Draft()
        .set('name', step.name ?? name)
        .set('id', hasId ? `${step.id}${isLast ? '' : `-part-${index + 1}`}` : undefined)
        .comment(...step.comments)
        .set('if', step.condition !== 'false' && step.condition)
        .set('shell', shell === this.#shell ? undefined : shell)
        .set('working-directory', workingDirectory)
        .set('env', { ...step.env, ...env })
        .set('run', run)
        .set('continue-on-error', step.tolerance)
        .set('timeout-minutes', step.timeout);
    });
  }
}

function decidedParts({ reads, text, conjuncts = [] }: Term): string[] {
  return [...reads].every((name) => name === 'params') ? [text] : conjuncts.flatMap(decidedParts);
}

function conditionalTodo(steps: readonly (Step & { reasons: string[] })[]): ConditionalTodo {
  const certain = new Set(steps.flatMap((step) => (step.precondition ? [] : step.reasons)));
  const unfinished = steps.filter((step) => step.precondition && step.reasons.length > 0);
  const reasons = new Set(
    unfinished.flatMap((step) => step.reasons).filter((each) => !certain.has(each)),
  );
  const conditions = new Set(unfinished.map((step) => step.precondition));
  return { reasons: [...reasons], condition: [...conditions].join(' || ') };
}

function nameOf(node: InputNode | undefined, scope: JobScope): string | undefined {
  const name = node && scope.label(node, SHOWN);
  return name?.trim() ? name : undefined;
}

function settingsOf(step: InputNode, scope: JobScope): Pick<Step, 'tolerance' | 'timeout'> {
  const [tolerance, minutes] = ['continue-on-error', 'timeout-minutes'].map((key) => at(step, key));
  const timeout = minutes && scope.setting(minutes, 'number', SHOWN);
  const isValid = typeof timeout !== 'number' || (timeout > 0 && Number.isFinite(timeout));
  if (!isValid)
    scope.notes.attention(
      minutes!,
      `the timeout of ${timeout} minutes is not valid`,
      'write a positive number',
    );
  return {
    tolerance: tolerance && scope.setting(tolerance, 'boolean', SHOWN),
    timeout: isValid ? timeout : undefined,
  };
}
