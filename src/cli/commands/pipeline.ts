/**
 * `skein pipeline validate|plan|graph|import|schema`: commands for pipeline files that need no
 * running node.
 */
import { Option, type Command } from 'commander';
import { formatCount } from '../../core/text/count.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line } from '../io.ts';
import { printData } from '../output/output.ts';
import { onlyOption, type ParamFlags } from '../params.ts';
import { addImport } from './pipeline-import.ts';
import { addPlan } from './pipeline-plan.ts';
import { compileFile, PIPELINE_ARGUMENT } from './run.ts';
import { action, collect, type AddCommand } from '../command.ts';

interface GraphFlags extends ParamFlags {
  readonly format: 'mermaid' | 'dot' | 'json' | 'text';
}

export const addPipeline: AddCommand = (program, context) => {
  const { io } = context;
  const pipeline = program.command('pipeline').document({
    summary: 'Validate, plan, graph and import pipeline files',
    details: ['These commands need no running node, except for `skein pipeline plan --cluster`.'],
  });
  const { ok } = exitCodes;
  withParams(
    pipeline.command('validate <file>').document({
      summary: 'Check a pipeline and list its problems by line',
      arguments: { file: PIPELINE_ARGUMENT },
      examples: [['Validate a pipeline', 'skein pipeline validate pipeline.yaml']],
    }),
  ).action(
    action(context, async (file: string, flags: ParamFlags): Promise<ExitCode> => {
      const [{ checkSize }, spec] = await Promise.all([
        import('../../io/submissions/check-size.ts'),
        compileFile(io, file, flags),
      ]);
      checkSize(spec);
      line(
        io.stdout,
        `${file} is valid: ${spec.name}, ${formatCount(spec.modules.length, 'module')}`,
      );
      return ok;
    }),
  );
  addPlan(withParams(pipeline.command('plan <file>')), context);
  withParams(
    pipeline
      .command('graph <file>')
      .document({
        summary: "Print a pipeline's dependency graph (DAG)",
        arguments: { file: PIPELINE_ARGUMENT },
        examples: [
          ['Print the graph as text', 'skein pipeline graph pipeline.yaml'],
          [
            'Render the graph with Graphviz',
            'skein pipeline graph pipeline.yaml --format dot | dot -Tsvg -o graph.svg',
          ],
        ],
      })
      .addOption(
        new Option('--format <format>', 'Set the graph format')
          .choices(['mermaid', 'dot', 'json', 'text'])
          .default('text'),
      ),
  ).action(
    action(context, async (file: string, flags: GraphFlags): Promise<ExitCode> => {
      const [{ formatGraph }, spec] = await Promise.all([
        import('../../pipeline/print/graph.ts'),
        compileFile(io, file, flags),
      ]);
      const graph = formatGraph(spec, flags.format);
      if (flags.format === 'json') io.stdout.writeEncoded(`${graph}\n`);
      else line(io.stdout, graph);
      return ok;
    }),
  );
  addImport(pipeline, context);
  pipeline
    .command('schema')
    .document({
      summary: 'Print the JSON Schema of pipeline files',
      examples: [
        [
          'Save the schema for completion in an editor',
          'skein pipeline schema > pipeline.schema.json',
        ],
      ],
    })
    .action(
      action(context, async (): Promise<ExitCode> => {
        const { pipelineSchema } = await import('../../pipeline/print/schema.ts');
        printData(io, 'json', pipelineSchema());
        return ok;
      }),
    );
};

function withParams<T extends Command>(command: T): T {
  return command
    .addOption(
      new Option('-p, --param <name=value>', 'Set a pipeline parameter (repeatable)').argParser(
        collect,
      ),
    )
    .option(
      '--params-file <file>',
      'Read parameters from a YAML or JSON file, or `-` for standard input; `-p` overrides them',
    )
    .addOption(onlyOption());
}
