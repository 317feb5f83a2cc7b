/** `skein runs summary`: the Markdown that a run's modules wrote to `$SKEIN_SUMMARY`. */
import { text } from 'node:stream/consumers';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { availableRun } from '../../client/available.ts';
import { listedName } from '../../client/names/module-name.ts';
import { defineCommand } from '../../command.ts';
import { exitCodes } from '../../exit-codes.ts';
import { line } from '../../io.ts';
import { connectionOptions } from '../../options.ts';
import { oneLine, titleOf } from '../../output/format.ts';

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
    const { runId, moduleList } = await availableRun(client, run);
    const wanted = module === undefined ? undefined : await listedName(client, runId, module);
    const named = moduleList.filter(
      ({ name, item }) => wanted === undefined || name === wanted || item?.of === wanted,
    );
    if (named.length === 0)
      throw new SkeinError('MODULE_NOT_FOUND', `The run has no module named ${module}`, {
        hint: 'List its modules with `skein runs view`.',
      });
    const chosen = named.flatMap((each) =>
      each.log?.summary
        ? [{ name: each.name, title: oneLine(titleOf(each)), cid: each.log.summary.cid }]
        : [],
    );
    if (chosen.length === 0) line(io.stderr, 'No summaries.');
    let isComplete = true;
    for (const { name, title, cid } of chosen) {
      try {
        const markdown = await text(await client.download(`/api/v1/blobs/${cid}/content`));
        io.stdout.writeData(name === wanted ? markdown : `# ${title}\n\n${markdown}\n`);
      } catch (error) {
        if (!isSkeinError(error) || !error.code.startsWith('BLOB_')) throw error;
        line(io.stderr, `The summary of ${title} could not be loaded: ${error.message}`);
        isComplete = false;
      }
    }
    return isComplete ? exitCodes.ok : exitCodes.runFailed;
  },
});
