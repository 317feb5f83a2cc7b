/** `skein trigger`: declares the commands that manage schedules and other triggers. */
import { Option, type Command } from 'commander';
import { withWrite } from '../../client/write.ts';
import { action, collect, withNode, type AddCommand, type CommandContext } from '../../command.ts';
import type { DocumentedCommand } from '../../help/documented-command.ts';
import { outputOption } from '../../output/output.ts';
import { PIPELINE_ARGUMENT } from '../run.ts';
import * as actions from './trigger-actions.ts';

const TRIGGER_ARGUMENT = { trigger: 'The name or ID of a trigger' };

export const addTrigger: AddCommand = (program, context) => {
  const trigger = program
    .command('trigger')
    .alias('schedule')
    .document({
      summary: 'Start runs on a schedule, from webhooks or for new files',
      details: [
        "A trigger is a pipeline that is stored in the cluster together with its files. The pipeline's `on` key says what starts it.",
      ],
    });
  addRegistering(trigger, context);
  addReading(trigger, context);
  addControlling(trigger, context);
};

function writing(command: Command): Command {
  return withWrite(command.addOption(outputOption()));
}

function withParams(command: Command): Command {
  return command
    .addOption(
      new Option('-p, --param <name=value>', 'Set a pipeline parameter (repeatable)').argParser(
        collect,
      ),
    )
    .option(
      '--params-file <file>',
      'Read parameters from a YAML or JSON file, or `-` for standard input; `-p` overrides them',
    );
}

function addRegistering(trigger: DocumentedCommand, context: CommandContext): void {
  const { io } = context;
  const add = trigger
    .command('add <file>')
    .document({
      summary: 'Add a pipeline as a trigger, or update the one with the same name',
      details: [
        'The cluster stores the pipeline with its parameters, source files and bundles as they are now. After changing any of them, add the pipeline again. No time of the past fires.',
      ],
      arguments: { file: PIPELINE_ARGUMENT },
      examples: [
        ['Register a pipeline', 'skein trigger add backup.yaml'],
        ['Register it twice', 'skein trigger add backup.yaml --name photos -p path=/srv/photos'],
      ],
    })
    .option('--name <name>', "Set the trigger's name; the default is the pipeline's name")
    .option(
      '--id <id>',
      'Select the trigger to update, if a merge left several with the same name',
    );
  writing(withParams(add)).action(
    action(context, (file: string, flags: actions.AddFlags) => actions.add(io, file, flags)),
  );
  writing(
    trigger
      .command('rm <trigger>')
      .alias('remove')
      .document({
        summary: 'Remove a trigger; its runs continue',
        arguments: TRIGGER_ARGUMENT,
        examples: [['Remove a trigger', 'skein trigger rm backup']],
      }),
  ).action(
    action(context, (name: string, flags: actions.Flags) => actions.remove(io, name, flags)),
  );
}

function addReading(trigger: DocumentedCommand, context: CommandContext): void {
  const { io } = context;
  withNode(
    trigger
      .command('list')
      .alias('ls')
      .document({
        summary: 'List the triggers with their last and next times',
        examples: [['List the triggers', 'skein trigger list']],
      })
      .addOption(outputOption()),
  ).action(action(context, (flags: actions.Flags) => actions.list(io, flags)));
  withNode(
    trigger
      .command('view <trigger>')
      .document({
        summary: "Show a trigger's next times, its recent runs and why times were skipped",
        arguments: TRIGGER_ARGUMENT,
        examples: [['Show a trigger', 'skein trigger view backup']],
      })
      .option('--pipeline', 'Print the registered pipeline file')
      .addOption(outputOption()),
  ).action(
    action(context, (name: string, flags: actions.ViewFlags) => actions.view(io, name, flags)),
  );
}

function addControlling(trigger: DocumentedCommand, context: CommandContext): void {
  const { io } = context;
  const run = trigger
    .command('run <trigger>')
    .document({
      summary: 'Start a run of a trigger now, and follow it',
      details: ['It also works while the trigger is paused. Exit codes are those of `skein run`.'],
      arguments: TRIGGER_ARGUMENT,
      examples: [['Run it once with another parameter', 'skein trigger run backup -p keep=30']],
    })
    .option('-d, --detach', 'Print the run ID and exit without following the run')
    .option('--logs', 'Stream the output of the modules');
  writing(withParams(run)).action(
    action(context, (name: string, flags: actions.RunFlags) => actions.run(io, name, flags)),
  );
  writing(
    trigger
      .command('pause <trigger>')
      .document({
        summary: 'Stop a trigger from starting runs',
        arguments: TRIGGER_ARGUMENT,
        examples: [['Pause a trigger', 'skein trigger pause backup --reason "new disk"']],
      })
      .option('--reason <text>', 'Record why the trigger is paused'),
  ).action(
    action(context, (name: string, flags: actions.PauseFlags) => actions.pause(io, name, flags)),
  );
  writing(
    trigger.command('resume <trigger>').document({
      summary: 'Resume a paused trigger, without making up the skipped times',
      arguments: TRIGGER_ARGUMENT,
      examples: [['Resume a trigger', 'skein trigger resume backup']],
    }),
  ).action(
    action(context, (name: string, flags: actions.Flags) => actions.resume(io, name, flags)),
  );
}
