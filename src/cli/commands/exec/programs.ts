/** Keeps the command of `skein exec` away from the nodes that lack its programs. */
import { absenceTool, isProgramTool, SANDBOX_TOOL } from '../../../core/cell/spec/builtin-tools.ts';
import { NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { requiresOf } from '../../../core/cell/spec/lists/foreach-spec.ts';
import { fits, requirementOf } from '../../../core/cell/spec/matching.ts';
import type { ModuleSpec, Requires, RunSpec } from '../../../core/cell/spec/types.ts';
import { formatList } from '../../../core/text/list.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import type { Client } from '../../../client/client.ts';
import { searchNodes } from '../../client/submission/probed-nodes.ts';
import type { CliIo } from '../../io.ts';
import { say } from './batches/resume.ts';
import { isCertain } from './command/findings.ts';
import { readCommand, type TypedCommand } from './command/read-command.ts';
import type { Job } from './session.ts';

const PROGRAMS_MAX = 16;

/** Returns the names that the command looks up on the node's PATH, as far as its text shows. */
export function programsOf(command: TypedCommand): string[] {
  const names = readCommand(command)
    .programs.filter(isCertain)
    .map(({ name }) => name);
  return [...new Set(names)]
    .filter((name) => isProgramTool(name) && absenceTool(name).length <= NAME_LENGTH_MAX)
    .slice(0, PROGRAMS_MAX);
}

/**
 * Makes the run require its programs, and names the nodes that lack them. It requires only what one
 * suitable node has, so a program that is installed nowhere fails with 127 instead of waiting.
 */
export async function withRequiredPrograms(
  io: CliIo,
  client: Client,
  { flags, invocation }: Job,
  spec: RunSpec,
): Promise<RunSpec> {
  const hasOwnPath =
    (flags.container ?? flags.packages ?? invocation.env.get('PATH')) !== undefined;
  const hasFixedNodes = flags.allNodes === true || flags.local === true || flags.node !== undefined;
  const named = hasOwnPath || hasFixedNodes ? [] : programsOf(invocation);
  if (named.length === 0) return spec;
  const wanted = named.map((program) => ({ name: absenceTool(program), withVersion: false }));
  const [{ nodes }, answers] = await Promise.all([
    client.call('GET /api/v1/nodes'),
    searchNodes(client, wanted),
  ]);
  const suitable = new Map(suitableNodes(nodes, spec).map(({ nodeId, name }) => [nodeId, name]));
  const installed = answers
    .filter(({ nodeId }) => suitable.has(nodeId))
    .map(({ nodeId, missing }) => ({
      node: suitable.get(nodeId)!,
      programs: named.filter((program) => missing.includes(absenceTool(program))),
    }));
  const programs = named.filter((name) => installed.some((own) => own.programs.includes(name)));
  // Programs that no node has together may be alternatives, as in `md5sum {} || md5 {}`.
  const hasAll = installed.some((own) => own.programs.length === programs.length);
  if (programs.length === 0 || !hasAll) return spec;
  for (const program of programs) {
    const without = installed.filter((own) => !own.programs.includes(program));
    const names = formatList(without.map(({ node }) => node).sort());
    if (without.length > 0)
      say(io, `${program} is not installed on ${names}, so the command runs on the other nodes`);
  }
  return { ...spec, modules: spec.modules.map((module) => requiring(module, { programs })) };
}

/** Returns the nodes that take work, and meet the other requirements of every item. */
export function suitableNodes(nodes: readonly NodeJson[], { modules }: RunSpec): NodeJson[] {
  const all = modules.flatMap((module) =>
    requiresOf(module).map((requires) => requirementOf({ action: module.action, requires })),
  );
  const distinct = [...new Map(all.map((requirement) => [requirement.key, requirement])).values()];
  return nodes.filter(({ state, capabilities }) => {
    // A node looks for its sandbox only once a run requires it.
    const assumed = { ...capabilities, tools: { ...capabilities.tools, [SANDBOX_TOOL]: '' } };
    return state !== 'draining' && distinct.every((requirement) => fits(requirement, assumed));
  });
}

/** Adds requirements to a module and to each of its items. */
export function requiring(module: ModuleSpec, added: Partial<Requires>): ModuleSpec {
  const { foreach } = module;
  const own = { ...module, requires: { ...module.requires, ...added } };
  if (foreach?.source.type !== 'list' || foreach.source.requires === undefined) return own;
  const requires = foreach.source.requires.map((ofItem) => ({ ...ofItem, ...added }));
  return { ...own, foreach: { ...foreach, source: { ...foreach.source, requires } } };
}
