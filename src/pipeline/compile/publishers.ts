/**
 * Adds a publisher for each destination of `publish`: a module that takes the recorded artifacts as
 * its inputs. The user's module stays as it is, and so does its cache key.
 */
import { LEFTOVERS_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import { FILES_PER_MODULE_MAX, NAME_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { anyRequires } from '../../core/cell/spec/matching.ts';
import { topologicalOrder } from '../../core/cell/spec/needs.ts';
import { ordinaryModule } from '../../core/cell/spec/policy.ts';
import {
  destinationId,
  foldedPath,
  joinPath,
  parentsOf,
  readConflicts,
} from '../../core/cell/spec/shares/publishing.ts';
import {
  readSharePath,
  sharePathText,
  shareTool,
  type SharePath,
} from '../../core/cell/spec/shares/share-path.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { belowPattern } from '../../core/lib/paths/output-pattern.ts';
import { errorMessage, SkeinError } from '../../errors.ts';
import { FAILURE, SKIPPED, SUCCESS } from '../../core/cell/state/conditions.ts';
import { literal } from '../expressions/renaming.ts';
import type { CompileContext } from '../fields/module/field.ts';
import { localDestinationHint } from '../fields/module/publish.ts';
import type { PipelineModule } from '../model.ts';
import type { ShareAccess } from '../files/params/param-files.ts';
import { quote } from '../text/problems.ts';
import { evaluateSharePath } from './params/share-params.ts';

interface Published {
  readonly module: number;
  readonly output: string;
  readonly to: SharePath;
}

/** @throws SkeinError PIPELINE_INVALID */
export function withPublishers(
  spec: RunSpec,
  written: readonly PipelineModule[],
  context: CompileContext,
): RunSpec {
  if (written.every(({ publish }) => publish === undefined)) return spec;
  const conflictAt = readConflicts(spec);
  const overlapping = overlapFinder();
  const modules = [...spec.modules];
  for (const module of topologicalOrder(spec.modules)) {
    const { name, publish = {}, leftovers } = written[module]!;
    const all = filesOf(modules[module]!).outputs.flatMap(({ name: output, pattern }) => {
      if (!Object.hasOwn(publish, output) || modules[module]!.condition?.under === 0) return [];
      const to = destinationOf(name, publish[output]!, context);
      if (to === undefined) return [];
      // The publisher repeats this check with the real names.
      const conflict = conflictAt(to.name, joinPath(to.path, belowPattern(pattern, pattern)));
      if (conflict) refuse(name, conflict(name, output));
      return [{ module, output, to }];
    });
    const groups = Map.groupBy(all, ({ to }) => sharePathText(to));
    for (const [destination, own] of groups) {
      const others = overlapping(destination, own);
      if (own.length + others.length > FILES_PER_MODULE_MAX)
        refuse(
          name,
          `more than ${FILES_PER_MODULE_MAX} outputs go to ${destination} or to directories above or below it; give the modules separate directories`,
        );
      const title = groups.size === 1 ? name : `${own[0]!.output} of ${name}`;
      modules.push(publisherOf(`publish ${title}`, modules[module]!, own, others, leftovers));
    }
  }
  return { ...spec, modules };
}

/**
 * Looks up the shares of the destinations, so that a misspelt one is reported before any work.
 * @throws SkeinError SHARE_UNAVAILABLE
 */
export async function checkDestinations({ modules }: RunSpec, shares?: ShareAccess): Promise<void> {
  for (const name of new Set(modules.flatMap(({ publishes }) => publishes?.name ?? [])))
    await shares?.list([{ name, path: '', type: 'file', checksum: false }]);
}

/** Returns a function that adds outputs, and returns the earlier ones whose files could collide. */
function overlapFinder(): (destination: string, own: readonly Published[]) => Published[] {
  const [at, below] = [new Map<string, Published[]>(), new Map<string, Published[]>()];
  return (destination, own) => {
    const key = foldedPath(destination);
    const parents = parentsOf(key);
    const found = [...parents, key].flatMap((each) => at.get(each) ?? []);
    getOrCreate(at, key, () => []).push(...own);
    for (const parent of parents) getOrCreate(below, parent, () => []).push(...own);
    return found.concat(below.get(key) ?? []);
  };
}

function publisherOf(
  name: string,
  producer: ModuleSpec,
  own: readonly Published[],
  others: readonly Published[],
  leftovers: PipelineModule['leftovers'],
): ModuleSpec {
  const { to } = own[0]!;
  const all = [...own, ...others];
  const destination = sharePathText(to);
  const outcome = `needs[${literal(producer.name)}].outcome`;
  const hasFiles = producer.foreach ? `${outcome} != 'skipped'` : `${outcome} == 'success'`;
  const key = destination.length > NAME_LENGTH_MAX ? destinationId(to) : destination;
  const tools = {
    [shareTool(to.name)]: '*',
    ...(leftovers === 'remove' && { [LEFTOVERS_TOOL]: '*' }),
  };
  return {
    name,
    needs: [...new Set(all.map(({ module }) => module))],
    action: { type: 'run', command: 'false # Skein publishes the files instead of running this.' },
    env: {},
    requires: { ...anyRequires, cpu: 1, tools },
    timeoutMs: 0,
    retry: { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 },
    effectful: false,
    durationMs: 0,
    // With a mutex, a node that loses its lease stops writing before another one starts.
    policy: { ...ordinaryModule, limits: [{ key, max: 1 }] },
    files: {
      inputs: all.map(({ module, output }, at) => ({ variable: `OUTPUT_${at}`, module, output })),
      outputs: [],
    },
    condition: {
      text: `!cancelled() && ${hasFiles}`,
      under: SUCCESS | FAILURE | SKIPPED,
      open: true,
      written: '',
    },
    failedValues: 'omit',
    publishes: {
      ...to,
      others: others.map((other) => other.to.path),
      ...(leftovers && { leftovers }),
    },
  };
}

/** Returns undefined in a preview that lacks a parameter of the destination. */
function destinationOf(
  module: string,
  template: string,
  context: CompileContext,
): SharePath | undefined {
  let text: string | undefined;
  try {
    text = evaluateSharePath(template, context);
  } catch (error) {
    refuse(module, errorMessage(error).replace(/^env path: /, ''));
  }
  if (text === undefined) return undefined;
  const read = readSharePath(text);
  if (!('problem' in read)) return read;
  const hint = localDestinationHint(text);
  return refuse(module, `${quote(text)} ${read.problem}${hint === undefined ? '' : `; ${hint}`}`);
}

function refuse(module: string, why: string): never {
  throw new SkeinError('PIPELINE_INVALID', `module ${quote(module)}: \`publish\`: ${why}`);
}
