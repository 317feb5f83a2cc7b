/** Finds the names in a token's scope that may be misspelt. */
import { didYouMean, quote } from '../../../pipeline/text/problems.ts';
import { suggest } from '../../../pipeline/text/suggest.ts';
import type { Client } from '../../../client/client.ts';
import { TASK_EXPORT } from '../../../core/cell/spec/task-modules.ts';
import { jobOptionNames } from '../../../pipeline/jobs/job-fields.ts';

type Scope = Partial<Record<'start' | 'approve' | 'params', readonly string[]>>;

/** Returns a warning for each unknown name. A trigger that has yet to be added is no error. */
export async function scopeDoubts(
  client: Client,
  { start = [], approve = [], params = [] }: Scope,
): Promise<string[]> {
  const given = [...new Set([...start, ...approve])];
  if (given.length === 0) return [];
  const names = (await client.call('GET /api/v1/triggers')).triggers.map(({ name }) => name);
  const doubts = given
    .filter((name) => !names.includes(name))
    .map((name) => {
      const hint = didYouMean(suggest(name, names)) ?? 'the token applies to it once it is added';
      return `no trigger is named ${quote(name)}; ${hint}`;
    });
  // A trigger that is missing or cannot be read may have any parameter.
  if (params.length === 0 || !start.every((name) => names.includes(name))) return doubts;
  return [...doubts, ...(await paramDoubts(client, [...new Set(start)], params).catch(() => []))];
}

async function paramDoubts(
  client: Client,
  triggers: readonly string[],
  params: readonly string[],
): Promise<string[]> {
  const declared = await Promise.all(triggers.map((trigger) => paramsOf(client, trigger)));
  const names = [...new Set(declared.flat())];
  const allowed =
    names.length === 0 ? 'there are no parameters' : `available parameters: ${names.join(', ')}`;
  return [...new Set(params)]
    .filter((name) => !names.includes(name))
    .map((name) => {
      const hint = didYouMean(suggest(name, names)) ?? allowed;
      return `${quote(name)} is not a parameter of ${triggers.join(' or ')}; ${hint}`;
    });
}

/** Prefers the pipeline file, because a trigger lists only the parameters that it has values for. */
async function paramsOf(client: Client, trigger: string): Promise<string[]> {
  const { params, file } = await client.call('GET /api/v1/triggers/{trigger}', { trigger });
  const { text } = await client.call('GET /api/v1/triggers/{trigger}/pipeline', { trigger });
  if (text === null || file === undefined) return Object.keys(params);
  const { loadPipeline } = await import('../../../pipeline/load.ts');
  const pipeline = await loadPipeline({ text, file, directory: null, hasFiles: true });
  const isTask = pipeline.modules.some(
    ({ action }) => action.type === 'uses' && action.export === TASK_EXPORT,
  );
  return [...Object.keys(pipeline.params), ...(isTask ? jobOptionNames : [])];
}
