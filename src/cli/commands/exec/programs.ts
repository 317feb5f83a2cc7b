/** Keeps the command of `skein exec` away from the nodes that lack its programs. */
import { absenceTool, isProgramTool, SANDBOX_TOOL } from '../../../core/cell/spec/builtin-tools.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { requiresOf } from '../../../core/cell/spec/lists/foreach-spec.ts';
import { fits, requirementOf } from '../../../core/cell/spec/matching.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { formatList } from '../../../core/text/list.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import { isShell } from '../../../pipeline/shell/interpreters.ts';
import { scanShell } from '../../../pipeline/shell/scanner.ts';
import type { Client } from '../../../client/client.ts';
import { searchNodes } from '../../client/submission/probed-nodes.ts';
import type { CliIo } from '../../io.ts';
import { say } from './batches/resume.ts';
import type { Invocation } from './invocation.ts';
import type { Job } from './session.ts';

const PROGRAMS_MAX = 16;
/** A shell needs no file for these commands, although some systems have one. */
const BUILTIN =
  /^(?:\.|alias|cd|command|echo|exec|false|getopts|hash|jobs|kill|printf|pwd|read|test|time|true|type|ulimit|umask|wait)$/;
const SHELL_WORD =
  /^(?:break|case|continue|done|esac|eval|exit|export|fi|for|local|return|set|shift|source|trap|unset)$/;
/** These start the program that follows their options, numbers and assignments. */
const WRAPPER = /^(?:env|exec|ionice|nice|nohup|setsid|stdbuf|taskset|time|timeout|xargs)$/;
const WRAPPER_ARGUMENT = /^(?:-|[\d.,-]+[smhd]?$|\w+=|[A-Z]{2,}$|\{\}$)/;
/** A script that looks a program up with one of these can do without it. */
const LOOKUP = /^(?:command -[vV]|hash|type|which) /;
const INSTALLATION = / (?:add|install) /;
const FUNCTION = /\bfunction\s+([\w.+-]+)|(?<![\w.+-])([\w.+-]+)\s*\(\)/g;
/** After one of these, the script may have another PATH than its node. */
const CHANGES_PATH = /^(?:\.|eval|source|\S+ (?:activate|load|use))(?: |$)/;

/** Returns the names that the command looks up on the node's PATH, as far as its text shows. */
export function programsOf(command: Pick<Invocation, 'words' | 'isShell'>): string[] {
  const { words } = command;
  if (words.some((word) => /\bPATH\+?=/.test(word))) return [];
  const names = command.isShell ? programsOfScript(words.join(' ')) : programsOfWords(words);
  if (!command.isShell && isShell(names.at(-1)!)) {
    const option = words.findIndex((word) => /^-[a-z]*c$/.test(word));
    const readsProfile = words
      .slice(words.indexOf(names.at(-1)!), option + 1)
      .some((word) => /^(?:-[a-z]*[il]|--login)/.test(word));
    if (option !== -1 && !readsProfile) names.push(...programsOfScript(words[option + 1] ?? ''));
  }
  return [...new Set(names)]
    .filter((name) => isProgramTool(name) && absenceTool(name).length <= NAME_LENGTH_MAX)
    .slice(0, PROGRAMS_MAX);
}

function programsOfWords(words: readonly string[]): string[] {
  const names: string[] = [];
  for (const word of words) {
    if (names.length > 0 && WRAPPER_ARGUMENT.test(word)) continue;
    names.push(word);
    if (!WRAPPER.test(word)) break;
  }
  return names;
}

/** Leaves out the programs that the script defines, or first looks up or installs. */
function programsOfScript(script: string): string[] {
  const optional = new Set(Array.from(script.matchAll(FUNCTION), (match) => match[1] ?? match[2]));
  const names: string[] = [];
  for (const { words, head } of scanShell(script).commands) {
    if (head === undefined) continue;
    const texts = words.map(({ text }) => text);
    const command = texts.slice(texts.indexOf(head));
    const line = command.join(' ');
    if (CHANGES_PATH.test(line)) break;
    names.push(...programsOfWords(command).filter((name) => !optional.has(name)));
    if (LOOKUP.test(line) || INSTALLATION.test(line))
      for (const word of command) optional.add(word);
  }
  return names.filter((name) => !BUILTIN.test(name) && !SHELL_WORD.test(name));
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
  if (nodes.some(({ level }) => level !== undefined && !supports(level, 'requiredPrograms')))
    return spec;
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
  return { ...spec, modules: spec.modules.map((module) => requiring(module, programs)) };
}

/** Returns the nodes that take work, and meet the other requirements of every item. */
function suitableNodes(nodes: readonly NodeJson[], { modules }: RunSpec): NodeJson[] {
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

function requiring(module: ModuleSpec, programs: readonly string[]): ModuleSpec {
  const { foreach } = module;
  const own = { ...module, requires: { ...module.requires, programs } };
  if (foreach?.source.type !== 'list' || foreach.source.requires === undefined) return own;
  const requires = foreach.source.requires.map((ofItem) => ({ ...ofItem, programs }));
  return { ...own, foreach: { ...foreach, source: { ...foreach.source, requires } } };
}
