/**
 * Writes a recorded workflow as a pipeline file in which each module has the recorded run time and
 * resource requirements of its task.
 */
import { formatDuration } from '../core/text/duration.ts';
import { DEFAULT_TIMEOUT_MS } from '../core/cell/spec/policy.ts';
import { NAME_LENGTH_MAX, TIMEOUT_MS_MAX } from '../pipeline/limits.ts';
import { yamlWord } from './draft.ts';
import { moduleNames } from './module-names.ts';
import type { RecordedTask, RecordedWorkflow } from './wf-format.ts';

export interface ImportOptions {
  /** The file name to show in messages and in the header comment. */
  readonly file: string;
  /**
   * The factor by which recorded run times are multiplied.
   * @default 1
   */
  readonly scale?: number;
  /**
   * Whether modules keep the recorded number of cores busy instead of sleeping.
   * @default false
   */
  readonly burn?: boolean;
}

/**
 * A task shorter than this becomes the command `true` instead of `sleep`, because starting a
 * process already takes longer.
 */
const SLEEP_STEP_SECONDS = 1e-6;

export function writePipeline(
  workflow: RecordedWorkflow,
  options: Required<ImportOptions>,
): string {
  const { name, schemaVersion, engine, makespanSeconds, tasks } = workflow;
  const names = moduleNames(tasks.map(({ id }) => id));
  const origin = [
    `WfFormat ${schemaVersion === '' ? '(no version)' : schemaVersion}`,
    ...(engine === '' ? [] : [`recorded by ${engine}`]),
    ...(makespanSeconds > 0 ? [`makespan ${formatDuration(makespanSeconds * 1000)}`] : []),
  ];
  const lines = [
    `# Imported from ${oneLine(options.file)}: ${origin.map(oneLine).join(', ')}${options.scale === 1 ? '' : `; run times × ${options.scale}`}`,
    `name: ${JSON.stringify(pipelineName(name))}`,
    'modules:',
  ];
  for (const [i, task] of tasks.entries())
    lines.push(...moduleLines(task, names[i]!, names, options));
  return `${lines.join('\n')}\n`;
}

function moduleLines(
  { runtimeSeconds, cores, memoryBytes, parents }: RecordedTask,
  name: string,
  names: readonly string[],
  { scale, burn }: Required<ImportOptions>,
): string[] {
  const seconds = (runtimeSeconds ?? 0) * scale;
  const lines = [
    `  ${yamlWord(name)}:`,
    `    run: ${JSON.stringify(commandFor(seconds, burn ? Math.ceil(cores ?? 1) : 0))}`,
  ];
  // Write at least 1 ms: a duration of 0 means "unknown", and the planner would use the average of
  // the other modules.
  if (runtimeSeconds !== undefined)
    lines.push(`    duration: ${Math.max(1, Math.round(seconds * 1000))}ms`);
  // Allow twice the run time: enough for a slow node, without waiting indefinitely for a stuck one.
  const timeoutMs = Math.ceil(Math.min(TIMEOUT_MS_MAX, seconds * 2000));
  if (timeoutMs > DEFAULT_TIMEOUT_MS) lines.push(`    timeout: ${timeoutMs}ms`);
  const needs = parents.map((parent) => yamlWord(names[parent]!));
  if (needs.length > 0) lines.push(`    needs: [${needs.join(', ')}]`);
  const requires = [
    ...(cores === undefined || cores === 1 ? [] : [`cpu: ${cores}`]),
    ...(memoryBytes === undefined ? [] : [`memory: ${memoryBytes}B`]),
  ];
  if (requires.length > 0) lines.push(`    requires: { ${requires.join(', ')} }`);
  return lines;
}

/**
 * Returns a command that runs for `seconds`. It uses only the POSIX shell, so nodes need no other
 * tools.
 * @param busy The number of busy loops to run meanwhile, one per core.
 */
function commandFor(seconds: number, busy: number): string {
  if (seconds < SLEEP_STEP_SECONDS) return 'true';
  const time = String(Number(seconds.toFixed(6)));
  if (busy === 0) return `sleep ${time}`;
  const loops = Array.from({ length: busy }, () => 'while :; do :; done & p="$p $!";').join(' ');
  return `p=; ${loops} sleep ${time}; kill $p`;
}

function oneLine(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]/gu, ' ').slice(0, 200);
}

function pipelineName(name: string): string {
  const usable = oneLine(name.toWellFormed())
    .replaceAll('${{', '$ {{')
    .trim()
    .slice(0, NAME_LENGTH_MAX);
  return usable === '' ? 'workflow' : usable.toWellFormed();
}
