/** The node that the tests of imported pipelines share. */
import { join } from 'node:path';
import type { ScenarioOptions } from '../support/scenario.ts';

/** Modules report what they did in the file `$TRACE`, or in files of the directory `$MARKS`. */
export const IMPORT_NODE: ScenarioOptions = {
  slots: 8,
  shared: true,
  async start(cluster) {
    const { root } = cluster;
    const env = { PATH: process.env['PATH'] ?? '', TRACE: join(root, 'trace'), MARKS: root };
    await cluster.launch('n0', { env });
    await cluster.ready();
  },
};
