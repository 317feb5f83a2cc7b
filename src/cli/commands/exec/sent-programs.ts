/** Keeps a compiled program that `skein exec` sends away from the nodes that cannot start it. */
import path from 'node:path';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { formatList } from '../../../core/text/list.ts';
import { tryOr } from '../../../errors.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import {
  programPlatformOf,
  type ProgramPlatform,
} from '../../../pipeline/files/program-platform.ts';
import { isCertain } from './command/findings.ts';
import { readCommand } from './command/read-command.ts';
import { filesOfItem } from './inputs/local-files.ts';
import { expandPlaceholders, hasPlaceholder } from './inputs/placeholders.ts';
import { requiring, suitableNodes } from './programs.ts';
import type { Job } from './session.ts';

export interface SentProgram extends ProgramPlatform {
  /** The path as the command has it. */
  readonly name: string;
}

/** Returns the compiled files that the command is sent and starts: one for each platform. */
export function sentPrograms(
  cwd: string,
  { invocation, plan }: Pick<Job, 'invocation' | 'plan'>,
): SentProgram[] {
  const { files, items = [] } = plan.local;
  const { paths } = readCommand(invocation, new Map([['PWD', '.']]));
  const names = paths
    .filter((each) => each.use === 'program' && isCertain(each) && !path.isAbsolute(each.path))
    .flatMap(({ path: text }) =>
      hasPlaceholder(text) && items.length > 0
        ? items.map((item) => expandPlaceholders(text, item))
        : text,
    );
  if (names.length === 0) return [];
  const sent = new Set([...files, ...items.flatMap(filesOfItem)].map((file) => file.path));
  const byPlatform = new Map<string, SentProgram>();
  for (const name of new Set(names)) {
    const local = path.resolve(cwd, name);
    const platform = sent.has(local) ? tryOr(() => programPlatformOf(local), undefined) : undefined;
    if (platform !== undefined && !byPlatform.has(platformText(platform)))
      byPlatform.set(platformText(platform), { ...platform, name });
  }
  return [...byPlatform.values()];
}

/** Returns the run for only the nodes that can start all the programs, if any node could. */
export function onPlatformOf(programs: readonly SentProgram[], spec: RunSpec): RunSpec | undefined {
  const [first] = programs;
  const arch = first?.archs.filter((name) =>
    programs.every((each) => runsOn(each, first.os, name)),
  );
  if (first === undefined || arch === undefined || arch.length === 0) return undefined;
  return {
    ...spec,
    modules: spec.modules.map((module) => requiring(module, { os: [first.os], arch })),
  };
}

export interface PlatformChoice {
  /** Whether the run is to require the platform of its programs. */
  readonly isRequired: boolean;
  readonly messages: readonly string[];
}

/** An emulator may start a foreign program, so nodes are left out only if that leaves one. */
export function choosePlatform(
  programs: readonly SentProgram[],
  { flags }: Pick<Job, 'flags'>,
  spec: RunSpec,
  nodes: readonly NodeJson[],
): PlatformChoice {
  const online = suitableNodes(nodes, spec).filter(({ state }) => state !== 'dead');
  const canStart = (program: SentProgram, { capabilities: { os, arch } }: NodeJson): boolean =>
    runsOn(program, flags.container === undefined ? os : 'linux', arch);
  const isChosenByUser = (flags.node ?? flags.allNodes ?? flags.container) !== undefined;
  const isRequired =
    !isChosenByUser && online.some((node) => programs.every((each) => canStart(each, node)));
  const messages = programs.flatMap((program) => {
    const others = online.filter((node) => !canStart(program, node)).map(({ name }) => name);
    if (others.length === 0) return [];
    const built = `${program.name} is built for ${platformText(program)}`;
    const names = formatList(others.sort());
    return isRequired
      ? `${built}, so the command does not run on ${names}`
      : `warning: ${built}, so it needs an emulator on ${names}`;
  });
  return { isRequired, messages };
}

function runsOn({ os, archs }: ProgramPlatform, nodeOs: string, nodeArch: string): boolean {
  return os === nodeOs && archs.includes(nodeArch);
}

function platformText({ os, archs }: ProgramPlatform): string {
  return `${os} on ${archs.join(' and ')}`;
}
