/** The actions with which the conformance suite exercises each driver. A new kind of action needs an entry here. */
import { appendFileSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { canSandbox } from '../../../src/executor/capabilities/bubblewrap.ts';
import type { ProcessExecutor } from '../../../src/executor/node/executor.ts';
import { textOf } from '../../../src/io/process-limits.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { ModuleFunction } from '../../../src/ports/module-function.ts';
import type { NodeAction } from '../../../src/records/actions.ts';
import { boxEngine, TEST_IMAGE } from '../../hosts/support/engine-box.ts';
import { SETSID } from '../../support/portable.ts';
import {
  bundled,
  command,
  hasLaunchers,
  registered,
  steps,
  withLaunchers,
  type ExecutionOptions,
} from '../harness.ts';
import { lacksPython, python } from './python/support.ts';

/**
 * - `succeeds` exits at once.
 * - `cooperative` appends a line to the file $PIDS when it is ready, and waits. When it is asked to
 *   stop, it writes `stopNotice` to the file $STOPPED, prints "stopping" and exits successfully.
 * - `stubborn` appends the ID of each of its processes to $PIDS, and ignores requests to stop.
 */
export type Behaviour = 'succeeds' | 'cooperative' | 'stubborn';

export interface Fixture {
  readonly name: string;
  readonly skip?: string | false;
  /** Whether the cases belong to the full tier. */
  readonly isSlow?: boolean;
  /** The number of lines that `stubborn` writes to $PIDS. */
  readonly processes: number;
  execution(behaviour: Behaviour, options?: ExecutionOptions): Execution;
  /** Returns the text that `cooperative` writes when it is stopped with this error code. */
  stopNotice(code: string): string;
  /** Whether the action runs in a container, which ends with its supervisor. */
  readonly isContainer?: boolean;
  /**
   * Translates a line of the file $PIDS, for a process in a process namespace of its own. Returns
   * NaN if the process is not found, as happens during `exec`, while its environment is empty.
   */
  outerPid?(pid: number, pidsFile: string): number;
  /** Where the files $PIDS and $STOPPED must be, if not in the temporary directory. */
  readonly directory?: string;
  /** 0 makes the supervisor spawn every command itself. */
  readonly maxLaunchers?: number;
  /** Runs before the first execution. */
  prepare?(executor: ProcessExecutor): Promise<unknown>;
}

const scripts: Readonly<Record<Behaviour, string>> = {
  succeeds: 'true',
  cooperative: `trap 'printf SIGTERM > $STOPPED; echo stopping; exit 0' TERM
    sh -c 'echo $$ >> $PIDS; exec sleep 1000' & wait`,
  stubborn: `trap "" TERM HUP; echo $$ >> $PIDS
    sleep 1000 & echo $! >> $PIDS
    ${SETSID} sh -c 'echo $$ >> $PIDS; sleep 1000 & echo $! >> $PIDS; wait' &
    ${SETSID} env -i PIDS=$PIDS sh -c 'echo $$ >> $PIDS; exec sleep 1000' &
    wait`,
};

const bundle = `
  import { spawn } from 'node:child_process';
  import { appendFileSync, writeFileSync } from 'node:fs';
  export const succeeds = () => {};
  export const cooperative = ({ env, signal }) => new Promise((resolve) => {
    signal.addEventListener('abort', () => {
      writeFileSync(env.STOPPED, signal.reason.code);
      console.log('stopping');
      resolve({ late: true });
    });
    appendFileSync(env.PIDS, process.pid + '\\n');
  });
  export const stubborn = ({ env }) => {
    const child = spawn('sleep', ['1000'], { detached: true });
    appendFileSync(env.PIDS, process.pid + '\\n' + child.pid + '\\n');
    while (true) {}
  };`;

const pythonSource = `
import os, subprocess

def succeeds(ctx): pass

def cooperative(ctx):
    assert not ctx.cancelled
    with open(ctx.env["PIDS"], "a") as file: print(os.getpid(), file=file)
    ctx.wait()
    with open(ctx.env["STOPPED"], "w") as file: file.write(ctx.cancel_reason)
    print("stopping")
    return {"late": True}

def stubborn(ctx):
    assert not ctx.cancelled
    child = subprocess.Popen(["sleep", "1000"], start_new_session=True)
    with open(ctx.env["PIDS"], "a") as file: file.write(f"{os.getpid()}\\n{child.pid}\\n")
    while True: pass
`;

/** Every executor in the suite registers these functions. */
export const functions: Readonly<Record<Behaviour, ModuleFunction>> = {
  succeeds: () => {},
  cooperative: ({ env, signal }) =>
    new Promise((resolve) => {
      signal.addEventListener('abort', () => {
        writeFileSync(env['STOPPED']!, (signal.reason as { code: string }).code);
        resolve({ late: true });
      });
      appendFileSync(env['PIDS']!, `${process.pid}\n`);
    }),
  stubborn: ({ env }) => new Promise(() => appendFileSync(env['PIDS']!, `${process.pid}\n`)),
};

const shell: Fixture = {
  name: 'command',
  processes: 5,
  execution: (behaviour, options) => command(scripts[behaviour], options),
  stopNotice: () => 'SIGTERM',
};

const sequence: Fixture = {
  ...shell,
  name: 'steps',
  isSlow: true,
  execution: (behaviour, options) => steps(['true', scripts[behaviour], 'true'], options),
};

/** Returns the fixture as the supervisor spawns it, and as a launcher starts it. */
function onBothLaunchPaths(fixture: Fixture, isSlow = false): Fixture[] {
  return [
    { ...fixture, maxLaunchers: 0 },
    {
      ...fixture,
      name: `${fixture.name} started by a launcher`,
      skip: hasLaunchers ? false : 'needs Perl, and Linux on x64 or arm64',
      isSlow,
      prepare: (executor) => withLaunchers(executor, 2),
    },
  ];
}

/** Returns the fixture in a container, if there is an engine. `containers.e2e.ts` provides one. */
function inContainer(fixture: Fixture): Fixture[] {
  if (boxEngine === undefined) return [];
  const container = { image: TEST_IMAGE, options: [], volumes: [`${tmpdir()}:${tmpdir()}`] };
  const outerPid = (pid: number, pidsFile: string): number =>
    Number(
      readdirSync('/proc').find(
        (entry) =>
          new RegExp(`^NSpid:\\t\\d+\\t${pid}$`, 'm').test(textOf(`/proc/${entry}/status`)) &&
          textOf(`/proc/${entry}/environ`).includes(`PIDS=${pidsFile}\0`),
      ),
    );
  const execution: Fixture['execution'] = (behaviour, options) =>
    fixture.execution(behaviour, { ...options, spec: { ...options?.spec, container } });
  return [
    { ...fixture, name: `${fixture.name} in a container`, isContainer: true, outerPid, execution },
  ];
}

const noSandbox = !(await canSandbox(process.env['PATH'] ?? '')) && 'needs bubblewrap';

function inSandbox(fixture: Fixture): Fixture {
  return {
    ...fixture,
    name: `${fixture.name} in a sandbox`,
    isSlow: true,
    skip: noSandbox,
    directory: '/dev/shm',
    execution: (behaviour, options) =>
      fixture.execution(behaviour, { ...options, spec: { ...options?.spec, sandbox: true } }),
  };
}

export const fixtures: Readonly<Record<NodeAction['type'], readonly Fixture[]>> = {
  run: [...onBothLaunchPaths(shell), ...inContainer(shell), inSandbox(shell)],
  steps: [...onBothLaunchPaths(sequence, true), ...inContainer(sequence), inSandbox(sequence)],
  bundle: [
    {
      name: 'bundled function',
      isSlow: true,
      processes: 2,
      execution: (behaviour, options) => bundled(bundle, behaviour, options),
      stopNotice: (code) => code,
    },
  ],
  python: [
    {
      name: 'Python function',
      skip: lacksPython,
      isSlow: true,
      processes: 2,
      execution: (behaviour, options) => python(pythonSource, behaviour, options),
      stopNotice: (code) => code,
    },
  ],
  registered: [
    {
      name: 'registered function',
      processes: 1,
      execution: registered,
      stopNotice: (code) => code,
    },
  ],
};
