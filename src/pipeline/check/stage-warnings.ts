/** Warns where one `foreach` follows another, and its items do not get what they would over a table. */
import { isRecord } from '../../records/json.ts';
import type { PipelineOutput } from '../fields/module/files.ts';
import { fileParam, tableParam } from '../fields/module/items/foreach.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { rewrittenModule } from '../reusable/rewrite-module.ts';
import { quote } from '../text/problems.ts';
import { textsIn } from '../../core/cell/cache/references.ts';

type Modules = ReadonlyMap<string, PipelineModule>;

export function* stageWarnings({ modules, params }: Pipeline): Generator<string> {
  const stages = modules.filter(
    ({ foreach }) => foreach && tableParam(foreach, params) === undefined,
  );
  if (stages.length === 0) return;
  const byName = new Map(modules.map((module) => [module.name, module]));
  const lists = new Map(stages.map((module) => [module.name, listOf(module)]));
  for (const module of stages) {
    const list = lists.get(module.name);
    for (const need of module.needs) {
      const hasSameList = list !== undefined && lists.get(need) === list;
      if (hasSameList && !module.after.includes(need) && mayRead(module, need))
        yield gatheringWarning(module, need, byName);
    }
    yield* splitDirectoryWarnings(module, byName);
  }
}

/** Identifies a module's list. A matrix is left out, because it gathers as in GitHub Actions. */
function listOf({ foreach }: PipelineModule): string | undefined {
  const { source, isMatrix = false } = foreach!;
  if (isMatrix) return undefined;
  switch (source.type) {
    case 'need':
      return `output ${source.module} ${source.output}`;
    case 'expression':
      return `expression ${fileParam(source.text) ?? source.text}`;
    case 'list':
      return source.values.every(isRecord) ? undefined : JSON.stringify(source.values);
    default:
      return undefined;
  }
}

function mayRead(module: PipelineModule, need: string): boolean {
  const { action, files } = module;
  // Functions and workers get their dependencies' values without naming them.
  if (action.type !== 'run' && action.type !== 'steps') return true;
  let isRead = files.inputs.some((input) => 'module' in input && input.module === need);
  rewrittenModule(module, (context, [name = need], rest = '') => {
    const picksOwnValue = /^\s*\[\s*item\.index\s*\]/.test(rest);
    isRead ||= context === 'needs' && name.toLowerCase() === need.toLowerCase() && !picksOwnValue;
    return undefined;
  });
  return isRead;
}

function gatheringWarning(module: PipelineModule, need: string, modules: Modules): string {
  const subject = `module ${quote(module.name)}`;
  if (listedOutput(module, modules)?.output.table !== undefined)
    return `${subject}: each row gets the outputs and result of all rows of ${quote(need)}, because a module writes their table. To get only the same row, pass the table as a parameter, or join the two modules with \`steps\``;
  return `${subject}: each item gets the outputs and result of all items of ${quote(need)}, although both have the same list. To get only its own, use \`foreach\` over an output of ${quote(need)}, list the items in a table parameter, or join the two modules with \`steps\``;
}

/** Returns the artifact that a module iterates over, if any. */
function listedOutput(
  { foreach }: PipelineModule,
  modules: Modules,
): { readonly producer: PipelineModule; readonly output: PipelineOutput } | undefined {
  const source = foreach?.source;
  if (source?.type !== 'need') return undefined;
  const producer = modules.get(source.module);
  const output = producer?.files.outputs.find(({ name }) => name === source.output);
  return producer && output && { producer, output };
}

/** Files in one of several directories usually belong together, such as a BAM file and its index. */
function* splitDirectoryWarnings(module: PipelineModule, modules: Modules): Generator<string> {
  const listed = listedOutput(module, modules);
  if (listed === undefined) return;
  const { producer, output } = listed;
  const isSeveral = producer.foreach !== null || output.pattern.includes('*');
  const isDirectory = output.pattern.endsWith('/') || makesDirectory(producer, output.pattern);
  if (isSeveral && isDirectory)
    yield `module ${quote(module.name)}: \`foreach\` runs once for each file of output ${quote(output.name)} of ${quote(producer.name)}, not for each directory. To keep a directory's files together, pack them into one archive, or run both modules over a table parameter and list the output in \`inputs\`. If single files are meant, end the output's path with /**`;
}

/** Whether one of a module's commands passes this path to `mkdir`. */
function makesDirectory({ action }: PipelineModule, path: string): boolean {
  const calls = textsIn(action).flatMap((text) => text.match(/\bmkdir [^\n;&|]+/g) ?? []);
  return calls.some((call) => `${call.replaceAll(/["']/g, '')} `.includes(` ${path} `));
}
