/**
 * Shows a run of `skein exec` with the user's command and paths. The state keeps the internal
 * names, because replicas of every version must store the same text.
 */
import { withUserPaths } from '../../../lib/paths/exec-item.ts';
import { shownError } from '../../spec/sentences.ts';
import type { ModuleError } from '../../spec/run-types.ts';
import type { RunSpec } from '../../spec/types.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';
import { hasGeneratedParams } from '../../../text/generated-runs.ts';

const GENERATED_MODULE = /^(?:command|(?:files|values|shared|trees)\d*)$/;

/**
 * Returns the command of a `skein exec` run, or undefined for any other run, even if its pipeline is
 * named `exec`. It reads only what a finished run keeps, which is the end of a very long command.
 */
export function execCommandOf({ name, origin, modules }: RunSpec): string | undefined {
  if (name !== 'exec' || origin !== undefined) return undefined;
  const [first] = modules;
  return first !== undefined && GENERATED_MODULE.test(first.name) ? first.description : undefined;
}

/** Returns the `command` field of a view, which only a `skein exec` run has. */
export function commandField(spec: RunSpec): { readonly command?: string } {
  const command = execCommandOf(spec);
  return command === undefined ? {} : { command };
}

/** Whether `skein exec` or Python's executor made the run, so that its parameters are internal. */
export function isGeneratedRun(spec: RunSpec): boolean {
  return hasGeneratedParams({ command: execCommandOf(spec), params: spec.params });
}

/** Rewrites the paths in a note, reason or error of a run. Only those of `skein exec` change. */
export function inUserTerms(run: RunRecord | undefined, text: string): string {
  return run === undefined || execCommandOf(run.spec) === undefined ? text : withUserPaths(text);
}

/** Returns the error of a module for display, or null if it has none. */
export function shownErrorOf({ run, outcome }: ModuleRecord): ModuleError | null {
  const error = shownError(outcome?.error);
  return error && { ...error, message: inUserTerms(run, error.message) };
}
