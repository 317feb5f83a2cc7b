/** Asks nodes which tools they have before a run requires them, and answers such requests. */
import {
  isAbsenceTool,
  isProgramTool,
  PROBE_FILE_PATTERN,
} from '../../core/cell/spec/builtin-tools.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import type { FoundTools, WantedTool } from '../../core/lib/wanted-tool.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';

/** This is enough for a tool that lets two probes of its version time out. */
const ANSWER_MS = 12_000;
/** A search for absent programs or probe files runs nothing, and delays the start of `skein exec`. */
const ABSENCE_ANSWER_MS = 3000;

export class ToolSearches extends PendingRequests<Extract<WorkMessage, { type: 'foundTools' }>> {
  constructor(context: NodeContext) {
    super(context, { timeoutMs: ANSWER_MS });
  }

  /** @param done Gets no answer for a node that is unreachable or too slow. */
  ask(
    nodes: readonly NodeId[],
    tools: readonly WantedTool[],
    done: (answers: readonly FoundTools[]) => void,
  ): void {
    const answers: FoundTools[] = [];
    this.start({
      to: nodes,
      ...(tools.every(({ name }) => isAbsenceTool(name) || PROBE_FILE_PATTERN.test(name)) && {
        timeoutMs: ABSENCE_ANSWER_MS,
      }),
      send: (id, node) =>
        this.context.isConnected(node) &&
        this.context.sendWork(node, { type: 'findTools', id, tools }),
      onReply: ({ found, missing }, nodeId) => {
        answers.push({ nodeId, found, missing });
        return 'final';
      },
      done: () => done(answers),
    });
  }

  answer(from: NodeId, { id, tools }: Extract<WorkMessage, { type: 'findTools' }>): void {
    const { context } = this;
    const { toolFinder } = context.ports;
    if (toolFinder === undefined)
      return void context.sendWork(from, { type: 'foundTools', id, found: [], missing: [] });
    const programs = tools.filter(
      ({ name }) => isProgramTool(name) || isAbsenceTool(name) || PROBE_FILE_PATTERN.test(name),
    );
    toolFinder.find(programs, (versions, failures) => {
      if (context.stopped) return;
      const names = programs.map(({ name }) => name).filter((name) => failures?.has(name) !== true);
      const found = names.flatMap((name) =>
        versions.has(name) ? [{ name, version: versions.get(name)! }] : [],
      );
      const missing = names.filter((name) => !versions.has(name));
      context.sendWork(from, { type: 'foundTools', id, found, missing });
    });
  }
}
