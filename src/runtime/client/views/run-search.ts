/** Decides whether a run or a stored job matches the text that a user searches for. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { taskRunOf } from '../../../core/cell/backlog/job-run.ts';
import { deployedModuleOf } from '../../../core/cell/occasions/deployed-task.ts';
import { jobOptionDigest } from '../../../core/cell/spec/job-settings.ts';
import { paramText, shownParams } from '../../../core/cell/spec/param-text.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { Lane, StoredJob } from '../../../core/cell/state/backlog/lane.ts';
import { execCommandOf, shownErrorOf } from '../../../core/cell/state/names/exec-names.ts';
import { queueNameOf } from '../../../core/cell/state/scheduling/task-queues.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { encodedJobKey } from '../../../core/lib/job-key.ts';
import type { RunSummary } from '../../api.ts';
import { mayBeJob } from './run-state.ts';

/** `key=value` looks this deep into the input of a job. */
const INPUT_DEPTH_MAX = 8;

interface Named {
  readonly name: string;
  readonly runId: string;
  readonly command?: string | undefined;
  readonly git?: Readonly<Record<'branch' | 'tag' | 'commit', string>> | undefined;
}

export class RunSearch {
  readonly #text: string;
  readonly #lower: string;
  readonly #findsGit: boolean;
  /** The text as the key of a job, from an HTTP client and from `skein/tasks`. */
  readonly #keys: readonly (string | undefined)[];
  /** Set if the text is `key=value`. Both are in lower case. */
  readonly #pair: { readonly key: string; readonly value: string } | undefined;
  /** The text as the `unique` value of each task. */
  readonly #digests = new Map<string, string>();

  constructor(text: string, findsGit = false) {
    this.#text = text;
    this.#lower = text.toLowerCase();
    this.#findsGit = findsGit;
    this.#keys =
      text === '' ? [] : [text, encodedJobKey(text, (key) => bytesToHex(sha256(utf8ToBytes(key))))];
    const [, key, value = ''] = /^([\p{L}\p{N}_.-]+)=(.*)$/su.exec(this.#lower) ?? [];
    this.#pair = key === undefined ? undefined : { key, value };
  }

  matchesRun(state: CellState, run: RunRecord): boolean {
    const { spec, runId, requestKey } = run;
    if (this.#matchesNames({ name: spec.name, runId, command: execCommandOf(spec), git: spec.git }))
      return true;
    if (this.#keys.includes(requestKey) || this.#keys.includes(spec.occasion?.id)) return true;
    if (spec.unique !== undefined && spec.unique === this.#uniqueDigest(state, spec)) return true;
    if (this.#matchesParams(spec) || this.#matchesError(run)) return true;
    return mayBeJob(run) && this.#matchesInput(spec.params['input']);
  }

  /** Returns the test for the jobs of a lane, apart from their IDs, or true if all of them match. */
  testForLane(state: CellState, { template }: Lane): true | ((job: StoredJob) => boolean) {
    const spec = taskRunOf(template);
    const { input: usual, ...others } = spec.params;
    if (this.#matchesNames({ name: spec.name, runId: '', git: spec.git })) return true;
    if (this.#matchesParams({ params: others })) return true;
    const digest = this.#uniqueDigest(state, spec, template.name);
    return ({ occasion, extras, input = usual }) =>
      this.#keys.includes(occasion) ||
      (digest !== undefined && extras?.unique === digest) ||
      (extras?.inputFile === undefined && this.#matchesInput(input));
  }

  /** A summary has no keys, and only the start of long values. */
  matchesSummary(run: RunSummary): boolean {
    const params = (run.paramSummary ?? '').toLowerCase().split(/, (?=\w[\w-]*=)/);
    return (
      this.#matchesNames(run) || params.includes(this.#lower) || this.#isIn(run.failure?.message)
    );
  }

  #matchesNames({ name, runId, command, git }: Named): boolean {
    if (this.#isIn(name) || this.#isIn(command) || runId.startsWith(this.#lower)) return true;
    if (!this.#findsGit || git === undefined) return false;
    return git.commit.startsWith(this.#lower) || this.#isIn(git.branch) || this.#isIn(git.tag);
  }

  #matchesParams(spec: Pick<RunSpec, 'params' | 'origin'>): boolean {
    if (this.#pair === undefined) return false;
    const { key, value } = this.#pair;
    const params = shownParams(spec);
    return Object.keys(params).some(
      (name) => name.toLowerCase() === key && paramText(params, name).toLowerCase() === value,
    );
  }

  #matchesError({ phase, modules }: RunRecord): boolean {
    return (
      phase === 'failed' &&
      modules.some((one) => one.phase === 'failed' && this.#isIn(shownErrorOf(one)?.message))
    );
  }

  /** @param input The input of a job as JSON. */
  #matchesInput(input: unknown): boolean {
    if (typeof input !== 'string') return false;
    if (this.#pair === undefined) return this.#isIn(input);
    const { key, value } = this.#pair;
    const json = input.toLowerCase();
    if (key === 'input' && json === value) return true;
    // Most inputs lack the value, and need not be parsed.
    if (!json.includes(value) && !json.includes('\\')) return false;
    try {
      return hasField({ input: JSON.parse(input) as unknown }, '', key, value, INPUT_DEPTH_MAX);
    } catch {
      return false;
    }
  }

  #isIn(text = ''): boolean {
    const lower = text.toLowerCase();
    return this.#pair === undefined
      ? lower.includes(this.#lower)
      : hasWholeWords(lower, this.#lower);
  }

  /** A finished run no longer names the file of its task, but its trigger does. */
  #uniqueDigest(state: CellState, spec: RunSpec, name = queueNameOf(spec)): string | undefined {
    const file = (submittedTaskOf(spec) ?? deployedModuleOf(state, name))?.action.sourceName;
    if (file === undefined) return undefined;
    return getOrCreate(this.#digests, `${name} ${file}`, () =>
      jobOptionDigest(file, name, this.#text),
    );
  }
}

/** Whether a text has these words, so that `n=1` is in neither `n=12` nor `n=1.5`. */
export function hasWholeWords(text: string, words: string): boolean {
  const parts = text.split(words);
  return parts.some(
    (after, at) =>
      at > 0 && !/[\p{L}\p{N}_]$/u.test(parts[at - 1]!) && !/^[.-]?[\p{L}\p{N}_]/u.test(after),
  );
}

/** Whether a field whose path ends with `key`, such as `id` or `user.id`, has or lists the value. */
function hasField(json: unknown, path: string, key: string, value: string, depth: number): boolean {
  if (typeof json !== 'object' || json === null)
    return path.endsWith(`.${key}`) && String(json).toLowerCase() === value;
  if (depth === 0) return false;
  return Object.entries(json).some(([name, inner]) => {
    const innerPath = Array.isArray(json) ? path : `${path}.${name.toLowerCase()}`;
    return hasField(inner, innerPath, key, value, depth - 1);
  });
}
