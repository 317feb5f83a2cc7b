/** Adds an `on` key to the text of a pipeline. */
import type { PipelineParamJson } from '../../http/views/pipelines.ts';

export function scheduleKey(cron: string): string {
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return `on:\n  schedule:\n    - cron: "${cron}"\n      timezone: ${timeZone}\n`;
}

export const WEBHOOK_KEY = 'on:\n  webhook:\n    provider: github\n    secret: HOOK_SECRET\n';

/** A pipeline without parameters also gets the one that receives the file. */
export function folderKey(params: readonly PipelineParamJson[]): string {
  const param = params.length === 0 ? 'params:\n  input: { type: file }\n' : '';
  return `${param}on:\n  files:\n    path: /srv/incoming\n    glob: "*"\n`;
}

/**
 * Inserts a key before `modules`, where it cannot become part of a command.
 * @returns undefined if the text is not in YAML's block style.
 */
export function withKey(text: string, key: string): string | undefined {
  const at = text.search(/^modules *:/m);
  return at === -1 ? undefined : text.slice(0, at) + key + text.slice(at);
}
