/**
 * Asks the simulator about a pipeline under faults, runs the same file under the same faults on real
 * nodes in network namespaces, and compares the answers. docs/behaviour/simulate.md quotes the result.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { lanProblem } from '../../sim/hosts/lan.ts';
import { programsWithoutTools } from '../e2e/support/programs.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import { pipelineText, questions } from './simulator/questions.ts';
import { realAnswer } from './simulator/real-answer.ts';
import { simulatedAnswer } from './simulator/simulated-answer.ts';
import { play, type World } from './support/world.ts';

/** Real nodes start processes and may share a busy machine, which the simulator does not model. */
const DIFFERENCE_MS_MAX = 10_000;

const skip = lanProblem();

for (const question of questions) {
  test(
    `the simulator agrees with real nodes: ${question.name}`,
    { skip, timeout: TEST_MS_MAX },
    (t) => {
      const { name, nodes, expected } = question;
      const body = async (world: World): Promise<void> => {
        const text = pipelineText(question, world.cluster.ledger);
        const file = join(world.cluster.root, 'pipeline.yaml');
        writeFileSync(file, text);
        const { durationMs: realMs, ...real } = await realAnswer(world, question, text);
        const { durationMs: simulatedMs, ...simulated } = await simulatedAnswer(question, file);
        assert.deepEqual(simulated, real);
        assert.deepEqual(real, { ...expected, overlappingEffects: [] });
        if (realMs === undefined || simulatedMs === undefined) return;
        const times = `${simulatedMs} ms in the simulator, ${realMs} ms on real nodes`;
        t.diagnostic(times);
        assert.ok(Math.abs(realMs - simulatedMs) <= DIFFERENCE_MS_MAX, times);
      };
      // Probing tools on all nodes at once could delay a heartbeat, and so change the leader.
      const env = { PATH: programsWithoutTools() };
      return play({ name, what: name, hosts: nodes, slots: 1, env, body });
    },
  );
}
