/** Tests the browser's simulator with a user's pipeline and a cluster of two. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Session } from '../../../sim/browser/session.ts';
import { decodeStory } from '../../../sim/browser/story-link.ts';
import { userPipeline } from '../../../sim/browser/user-pipeline.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineScenario } from '../../../src/web/simulator/own-pipeline.ts';
import { packWorkloads, unpackWorkloads } from '../../../src/web/simulator/packed-workloads.ts';
import { statusSummaryOf } from '../../../src/web/simulator/status-summary.ts';

/** Opens a pipeline on two nodes with one slot each, as the receiver of a link would. */
async function open(lines: string): Promise<Session> {
  const text = `name: own\n${lines}`;
  const spec = await compileRun(await loadPipeline({ text, file: 'own.yaml', directory: null }));
  const { story, works } = pipelineScenario(userPipeline(spec), { nodes: 2, slots: 1 });
  return new Session(decodeStory(story), await unpackWorkloads((await packWorkloads(works))!));
}

const modules = (keys = ''): string => `modules:
  last: { run: x, duration: 1s, needs: each }
  each: { run: x, duration: 20s, foreach: [a, b], ${keys} }
`;

function eventsOf(session: Session): string {
  return session
    .view()
    .happened.map(({ text }) => text)
    .join('\n');
}

test("the browser's simulator applies the settings of a pipeline file", async () => {
  const phaseWith = async (settings: string): Promise<string> => {
    const session = await open(`deadline: 22s\n${settings}\n${modules()}`);
    session.advance(24_000);
    return session.view().runs[0]!.phase;
  };
  assert.equal(await phaseWith(''), 'succeeded');
  assert.equal(await phaseWith('max-parallel: 1'), 'failed');
});

test("the browser's simulator shows a takeover, two leaders and their merge [full]", async () => {
  const session = await open(modules());
  session.advance(2000);
  assert.match(statusSummaryOf(session.view()).text, /If it fails, \w+ takes over after 15 s\.$/);
  session.act({ type: 'cut', groups: [['leader']] });
  session.advance(18_000);
  assert.match(eventsOf(session), /takes over without \w+, and continues all runs/);
  assert.equal(
    statusSummaryOf(session.view()).text,
    'anser and branta each lead a side of their own.',
  );
  session.act({ type: 'heal', groups: [] });
  session.advance(45_000);
  assert.match(eventsOf(session), /merges its runs into the side of/);
  assert.match(statusSummaryOf(session.view()).text, /is the leader\. If it fails/);
  assert.equal(session.view().runs[0]!.phase, 'succeeded');
});

test("the browser's simulator says why an effectful module waits [full]", async () => {
  const session = await open(modules('effectful: true'));
  session.advance(2000);
  session.act({ type: 'kill', nodes: ['leader'] });
  session.advance(3000);
  assert.match(statusSummaryOf(session.view()).text, /^No leader\. \w+ takes over after 15 s/);
  session.advance(25_000);
  assert.match(eventsOf(session), /each.* waits for \w+, which may still be running it/);
});

test("the browser's simulator refuses a module that is too wide, and invalid settings", async () => {
  await assert.rejects(open(modules('requires: { cpu: 2 }')), /each requires 2 cpu.*more slots/);
  const own = { steps: [{ name: 'a', durationMs: 1 }], settings: { deadlineMs: -1 } };
  assert.throws(() => new Session(decodeStory('seed=1'), { own }), /own cannot be simulated: /);
});
