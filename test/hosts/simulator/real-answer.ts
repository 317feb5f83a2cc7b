/** Runs a pipeline on real nodes under the faults of a simulator script, and observes the answer. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseScriptLine, type ScriptLine, type Target } from '../../../sim/own-pipeline/script.ts';
import type { AcceptedJson, RunJson } from '../../../src/http/views/runs.ts';
import { overlaps, readLedger } from '../../e2e/support/ledger.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { PATIENCE_MS, until } from '../../e2e/support/until.ts';
import type { World } from '../support/world.ts';
import { LIMIT_MS, type Answer, type Question } from './questions.ts';

const POLL_MS = 250;

export async function realAnswer(world: World, question: Question, text: string): Promise<Answer> {
  const { cluster } = world;
  const { nodes, modules, faults = [], limitMs = LIMIT_MS } = question;
  await warmUp(world, nodes);
  const leader = await cluster.leader();
  const observer = new Observer(world, await submit(leader, text));
  const script = faults.map((fault) => parseScriptLine(fault, 'fault', nodes));
  let isScriptOver = false;
  const playing = Promise.all(script.map((line) => perform(world, leader, line))).finally(() => {
    isScriptOver = true;
  });
  const isOver = (): boolean => isScriptOver && observer.end !== undefined;
  const watching = async (): Promise<void> => {
    while (!isOver() && observer.elapsedMs < limitMs) {
      await observer.poll();
      await sleep(POLL_MS);
    }
  };
  const [startUpsMs] = await Promise.all([playing, watching()]);
  const outcome = observer.end?.outcome ?? 'unfinished';
  if (script.some(({ forMs }) => forMs !== undefined)) {
    // The nodes form one cell again, and that does not change the outcome.
    await cluster.ready();
    for (const node of cluster.alive)
      assert.equal((await cluster.final(observer.runId, node)).phase, outcome);
  }
  // The sides of a partition may know the run by different IDs.
  const executions = readLedger(cluster.ledger).map((one) => ({ ...one, runId: '' }));
  return {
    outcome,
    leaderChanged: [...observer.leaders].some((name) => name !== leader.name),
    repeated: new Set(executions.map(({ module }) => module)).size < executions.length,
    overlappingEffects: overlaps(executions.filter(({ module }) => modules[module]!.effectful)),
    // A simulated node starts at once.
    durationMs: observer.end && observer.end.durationMs - Math.max(0, ...startUpsMs),
  };
}

async function submit(node: TestNode, pipeline: string): Promise<string> {
  const { status, body } = await node.ask('POST', '/api/v1/runs', { pipeline }, {}, PATIENCE_MS);
  assert.equal(status, 202, JSON.stringify(body));
  return (body as AcceptedJson).runId;
}

/**
 * Runs a module on every node. A node loads much of its code for its first run, which on a busy
 * machine can delay its heartbeats and cause an election.
 */
async function warmUp({ cluster }: World, nodes: number): Promise<void> {
  const items = JSON.stringify(Array.from({ length: nodes }, (_, at) => at));
  const text = `name: warm-up\nmodules:\n  each: { foreach: ${items}, run: sleep 1 }\n`;
  await cluster.final(await submit(await cluster.leader(), text));
  await (nodes === 2 ? cluster.redundant() : cluster.ready());
}

class Observer {
  readonly runId: string;
  /** The names of the nodes that have considered themselves leader. */
  readonly leaders = new Set<string>();
  end: { readonly outcome: 'succeeded' | 'failed'; readonly durationMs: number } | undefined;
  readonly #world: World;
  readonly #submittedAt = performance.now();

  constructor(world: World, runId: string) {
    this.#world = world;
    this.runId = runId;
  }

  get elapsedMs(): number {
    return Math.round(performance.now() - this.#submittedAt);
  }

  async poll(): Promise<void> {
    // A node that has just been killed or restarted does not respond, and is asked again later.
    await Promise.allSettled(this.#world.cluster.alive.map((node) => this.#ask(node)));
  }

  async #ask(node: TestNode): Promise<void> {
    if ((await node.status()).leader !== node.name) return;
    this.leaders.add(node.name);
    const { phase } = await node.get<RunJson>(`/api/v1/runs/${this.runId}`);
    if (phase === 'succeeded' || phase === 'failed')
      this.end ??= { outcome: phase, durationMs: this.elapsedMs };
  }
}

/** @returns The time in ms that restarted nodes took to start. */
async function perform(world: World, leader: TestNode, line: ScriptLine): Promise<number> {
  const { cluster } = world;
  const { atMs, forMs, action } = line;
  const nodeOf = (target: Target): TestNode => {
    assert.ok(target === 'leader' || target === 'follower', `name nodes by role: ${line.text}`);
    return target === 'leader' ? leader : cluster.others(leader)[0]!;
  };
  await sleep(atMs);
  if (action.type === 'kill') {
    const victims = action.nodes.map(nodeOf);
    await Promise.all([cluster.kill(...victims), sleep(forMs ?? 0)]);
    if (forMs === undefined) return 0;
    const launchedAt = performance.now();
    for (const { name } of victims) {
      const node = await cluster.launch(name);
      await until(`${name} has started`, () => node.event('node-started'));
    }
    return Math.round(performance.now() - launchedAt);
  }
  assert.ok(action.type === 'cut' && action.groups.length === 1, `unsupported: ${line.text}`);
  const side = action.groups[0]!.map(nodeOf);
  world.cut(side, cluster.others(...side));
  if (forMs === undefined) return 0;
  await sleep(forMs);
  world.lan.heal();
  return 0;
}
