/** The node that `skein service install --system --isolate` sets up in the virtual machine. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { ModuleJson, RunJson } from '../../../src/http/views/runs.ts';
import { compileRun } from '../../../src/pipeline/library.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { VirtualMachine } from './virtual-machine.ts';

export const DOCKER_PROGRAMS = ['docker', 'dockerd', 'containerd', 'containerd-shim-runc-v2'];
/** The home directory of the node's user in the guest. */
const HOME = '/home/skein';
export const CONFIG_DIR = `${HOME}/.config/skein`;
export const DATA_DIR = `${HOME}/.local/share/skein/0`;
/** The service's limit on processes and threads. The default would make a fork bomb slow. */
export const TASKS_MAX = 400;

/** The operator lets containers mount the node's home directory, so that only permissions stand in their way. */
export const VOLUMES = ['/usr', '/opt/probe', HOME];

/** Ends a run whose module never starts or ends. A run takes a few seconds on the guest's clock. */
const DEADLINE = '2m';

export interface FinishedRun {
  readonly modules: Readonly<Record<string, ModuleJson>>;
  readonly id: string;
  /** The output of all modules and services, followed by their errors. */
  readonly log: string;
}

/** Starting Node.js takes seconds under emulation, so pipelines are compiled on the host and sent with curl. */
export class IsolatedNode {
  readonly #machine: VirtualMachine;

  constructor(machine: VirtualMachine) {
    this.#machine = machine;
  }

  async compile(text: string, files: Readonly<Record<string, string>> = {}): Promise<RunSpec> {
    const directory = mkdtempSync(join(this.#machine.share, 'pipeline-'));
    for (const [name, content] of Object.entries(files))
      writeFileSync(join(directory, name), content);
    writeFileSync(join(directory, 'pipeline.yaml'), `deadline: ${DEADLINE}\n${text}`);
    return compileRun(await loadPipeline(directory));
  }

  async install(): Promise<void> {
    await this.#machine.run(`
      /skein/test/hosts/vm/guest/prepare
      mkdir /etc/systemd/system/skein.service.d
      printf '[Service]\\nTasksMax=${TASKS_MAX}\\n' > /etc/systemd/system/skein.service.d/override.conf
      export SKEIN_SLOTS=4 SKEIN_PROFILE=wifi SKEIN_NO_MDNS=1
      export SKEIN_ALLOW_CONTAINER_VOLUME=${VOLUMES.map((path) => `${path}:ro`).join(',')}
      skein service install --system --isolate --run-as skein
      until ${curl('/readyz')} > /dev/null 2>&1; do
        [ "$(systemctl show --value -p NRestarts skein)" = 0 ]
        sleep 2
      done`);
  }

  /** Returns the text of the response to a GET request. */
  read(path: string): Promise<string> {
    return this.#machine.run(curl(`/api/v1/${path}`));
  }

  /** Submits a run, and waits until it has finished. */
  async run(pipeline: string | RunSpec): Promise<FinishedRun> {
    const spec = typeof pipeline === 'string' ? await this.compile(pipeline) : pipeline;
    writeFileSync(join(this.#machine.share, 'request.json'), JSON.stringify({ spec }));
    const submitted = await this.#machine.run(
      `${curl('/api/v1/runs')} --json @/share/request.json`,
    );
    const { runId } = JSON.parse(submitted) as { runId: string };
    const output = await this.read(`runs/${runId}/log?follow=true`);
    const { moduleList } = JSON.parse(await this.read(`runs/${runId}`)) as RunJson;
    const results = moduleList.map(
      ({ name, phase, error, note }) => `${name}: ${phase} ${error?.message ?? note}`,
    );
    return {
      id: runId,
      modules: Object.fromEntries(moduleList.map((module) => [module.name, module])),
      log: [output, ...results].join('\n'),
    };
  }
}

function curl(path: string): string {
  return `curl -sS --fail-with-body --unix-socket ${DATA_DIR}/node.sock 'http://localhost${path}'`;
}
