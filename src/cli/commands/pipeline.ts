/**
 * `skein pipeline validate|plan|graph|import|schema`: commands for pipeline files that need no
 * running node.
 */
import { Option, type Command } from 'commander';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line } from '../io.ts';
import { printData } from '../output/output.ts';
import { onlyOption, type ParamFlags } from '../params.ts';
import { addImport } from './pipeline-import.ts';
import { addPlan } from './pipeline-plan.ts';
import { compileFile } from './run.ts';
import { action, collect, type AddVerb } from '../verb.ts';

interface GraphFlags extends ParamFlags {
  readonly format: 'mermaid' | 'dot' | 'json' | 'text';
}

export const addPipeline: AddVerb = (program, context) => {
  const { io } = context;
  const pipeline = program
    .command('pipeline')
    .description('check and draw pipeline files, without a node');
  const { ok } = exitCodes;
  withParams(
    pipeline.command('validate <file>').description('check a file; every problem with its line'),
  ).action(
    action(context, async (file: string, flags: ParamFlags): Promise<ExitCode> => {
      const [{ checkSize }, spec] = await Promise.all([
        import('../../io/submissions/check-size.ts'),
        compileFile(io, file, flags),
      ]);
      checkSize(spec);
      line(
        io.stdout,
        `${file} is valid: ${spec.name}, ${spec.modules.length === 1 ? '1 module' : `${spec.modules.length} modules`}`,
      );
      return ok;
    }),
  );
  addPlan(withParams(pipeline.command('plan <file>')), context);
  withParams(
    pipeline
      .command('graph <file>')
      .description('the modules and their needs as a graph')
      .addOption(
        new Option('--format <format>', 'what to draw for')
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
    .description('the JSON Schema of pipeline files, for editors')
    .action(
      action(context, async (): Promise<ExitCode> => {
        const { pipelineSchema } = await import('../../pipeline/print/schema.ts');
        printData(io, 'json', pipelineSchema());
        return ok;
      }),
    );
};

function withParams(command: Command): Command {
  return command
    .addOption(new Option('-p, --param <name=value>', 'a parameter; repeatable').argParser(collect))
    .option('--params-file <file>', 'parameters from a YAML or JSON file')
    .addOption(onlyOption());
}
