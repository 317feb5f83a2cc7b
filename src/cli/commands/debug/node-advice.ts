/** Says how to investigate a failure that occurs only on one node. */
import { shellQuote } from '../../../core/text/shell-quote.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import type { Client } from '../../../client/client.ts';
import { isThisMachine } from '../../../client/connection/http-token.ts';
import { moduleArguments } from '../../output/failures.ts';

/** Returns a heading, followed by the choices. */
export async function nodeAdvice(
  client: Client,
  run: RunJson,
  module: ModuleJson,
): Promise<string[]> {
  const { node } = module;
  const throughNode = [
    `Try a command in the node's environment: skein exec --node ${shellQuote(node)} -- COMMAND`,
    run.command === undefined
      ? `Give the module \`requires: { node: ${JSON.stringify(node)} }\`, then: skein run FILE --keep-failed`
      : `Repeat your command with --node ${shellQuote(node)}. Then, with the ID of that run: skein runs rerun RUN --failed --keep-failed`,
  ];
  if (await runsHere(client, node))
    return [`${node} runs on this machine. If the module fails only in a run:`, ...throughNode];
  return [
    `If it fails only on ${node}:`,
    `Log in to that machine, and run: skein debug ${moduleArguments(run, module)}`,
    ...throughNode,
  ];
}

/** All addresses must match, because hosts share some, such as that of Docker's bridge. */
async function runsHere(client: Client, node: string): Promise<boolean> {
  const { addresses } = await client
    .call('GET /api/v1/nodes/{node}', { node, isOptional: true })
    .catch(() => ({ addresses: [] }));
  const hosts = addresses.flatMap((address) => /\/ip[46]\/([^/]+)/.exec(address)?.[1] ?? []);
  return hosts.length > 0 && hosts.every(isThisMachine);
}
