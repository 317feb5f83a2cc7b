/** `skein runs summary`: the Markdown that a run's modules wrote to `$SKEIN_SUMMARY`. */
import { text } from 'node:stream/consumers';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { listedName } from '../../client/module-name.ts';
import { defineCommand } from '../../command.ts';
import { exitCodes } from '../../exit-codes.ts';
import { line } from '../../io.ts';
import { connectionOptions } from '../../options.ts';

export const summaries = defineCommand({
  usage: 'summary <run> [module]',
  summary: "Print the Markdown summaries of a run's modules",
  details: [
    "A command or step writes its summary to `$SKEIN_SUMMARY` or `$GITHUB_STEP_SUMMARY`. Each summary follows a heading with its module's name, unless you name that module.",
  ],
  examples: [
    ['Show all summaries of the latest run', 'skein runs summary latest'],
    ['Save the summary of one module', 'skein runs summary 7f01 test > summary.md'],
  ],
  options: connectionOptions,
  async run({ io, client }, run, module) {
    const table = await client.call('GET /api/v1/runs/{run}/table', { run });
    const { name: names, itemOf } = table.modules;
    const wanted =
      module === undefined
        ? undefined
        : names.indexOf(await listedName(client, table.run.runId, module));
    if (wanted === -1)
      throw new SkeinError('MODULE_NOT_FOUND', `The run has no module named ${module}`, {
        hint: 'List its modules with `skein runs view`.',
      });
    const chosen = (table.summaries ?? []).filter(
      ({ module: at }) => wanted === undefined || at === wanted || itemOf[at] === wanted,
    );
    if (chosen.length === 0) line(io.stderr, 'No summaries.');
    let isComplete = true;
    for (const { module: at, cid } of chosen) {
      try {
        const markdown = await text(await client.download(`/api/v1/blobs/${cid}/content`));
        io.stdout.writeData(at === wanted ? markdown : `# ${names[at]}\n\n${markdown}\n`);
      } catch (error) {
        if (!isSkeinError(error) || !error.code.startsWith('BLOB_')) throw error;
        line(io.stderr, `The summary of ${names[at]} could not be loaded: ${error.message}`);
        isComplete = false;
      }
    }
    return isComplete ? exitCodes.ok : exitCodes.runFailed;
  },
});
