/** Performs the steps of one guide, as a reader would in a terminal. */
import { appendFileSync, cpSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { shell } from './cluster-of-one.ts';
import { FIRST_HOST, write, type ExampleCluster } from './example-cluster.ts';
import type { CommandStep, Step } from './example-steps.ts';
import { repository } from './pages.ts';
import { ShownOutput } from './shown-output.ts';

const REPEAT_MS_MAX = 60_000;
const REPEAT_INTERVAL_MS = 500;

export interface Outcome {
  /** The command and what it printed. */
  readonly transcript: string;
  readonly problem: string | undefined;
}

export class ExampleSession {
  readonly #cluster: ExampleCluster;
  readonly #shown = new ShownOutput();
  /** This directory carries the shell's working directory and variables to the next command. */
  readonly #state: string;

  constructor(cluster: ExampleCluster, needsExamples: boolean) {
    this.#cluster = cluster;
    this.#state = `${cluster.root}/shell`;
    const project = `${cluster.homeOf(FIRST_HOST)}/project`;
    for (const directory of [project, this.#state]) {
      rmSync(directory, { recursive: true, force: true });
      mkdirSync(directory);
    }
    write(`${this.#state}/cwd`, project);
    // Programs find the package above the project, whose own files the guides list and upload.
    const modules = `${cluster.root}/node_modules`;
    if (mkdirSync(modules, { recursive: true }) !== undefined)
      symlinkSync(repository, `${modules}/skein`);
    if (needsExamples) cpSync(`${repository}/examples`, `${project}/examples`, { recursive: true });
  }

  async perform(step: Step): Promise<Outcome | void> {
    const cluster = this.#cluster;
    switch (step.kind) {
      case 'command':
        return this.#runUntilDone(step);
      case 'file':
        return write(this.#pathOf(step.name), `${cluster.toReal(step.text)}\n`);
      case 'append':
        return appendFileSync(this.#pathOf(step.name), `${cluster.toReal(step.text)}\n`);
      case 'restart':
        return cluster.restart(
          step.host,
          step.flags.map((flag) => cluster.toReal(flag)),
        );
      case 'kill':
        return cluster.kill(step.host);
    }
  }

  #pathOf(name: string): string {
    const cwd = readFileSync(`${this.#state}/cwd`, 'utf8').trimEnd();
    return path.resolve(cwd, this.#cluster.toReal(name));
  }

  async #runUntilDone(step: CommandStep): Promise<Outcome> {
    const deadline = performance.now() + REPEAT_MS_MAX;
    let outcome = await this.#run(step);
    while (step.isRepeated && outcome.problem !== undefined && performance.now() < deadline) {
      await delay(REPEAT_INTERVAL_MS);
      outcome = await this.#run(step);
    }
    return outcome;
  }

  async #run({ text, host = FIRST_HOST, shown, mayFail }: CommandStep): Promise<Outcome> {
    const state = this.#state;
    const script = [
      `[ ! -f "${state}/${host}.env" ] || . "${state}/${host}.env"`,
      `cd "${this.#pathOf('.')}"`,
      `trap 'pwd > "${state}/cwd"; export -p > "${state}/${host}.env"' EXIT`,
      // In a terminal, `ls` prints columns.
      'ls() { if [ -p /dev/stdout ]; then command ls "$@"; else command ls -C "$@"; fi; }',
      'set -ae',
      this.#cluster.toReal(this.#shown.withRealIds(text)),
    ];
    write(`${state}/command`, script.join('\n'));
    // A command that is left in the background would keep a pipe open, so the output goes to a file.
    rmSync(`${state}/output`, { force: true });
    const command = `exec bash "${state}/command" >> "${state}/output" 2>&1`;
    const { code } = await shell(command, this.#cluster.environmentOf(host));
    const output = this.#cluster.toShown(readFileSync(`${state}/output`, 'utf8'));
    const transcript = `$ ${text}\n${output}`;
    if (code !== 0 && !mayFail) return { transcript, problem: `the exit code was ${code}` };
    if (shown === '') return { transcript, problem: undefined };
    // Modules that run in parallel finish in any order.
    const order = /\bskein /.test(text) ? 'any' : 'same';
    return { transcript, problem: this.#shown.difference(shown, output, order) };
  }
}
